import type { DateFormat, RowForm } from './statement-types.ts';

/**
 * Consistency level, which says what a read is guaranteed to see:
 * - 'linearizable': every write that was acknowledged before the read began
 * - 'lease': the same, provided that clocks drift by at most 10% and no virtual machine is paused. A node that holds a
 *   read lease answers without asking another one; in a cluster of three voters, each of them can hold one
 * - 'session': the writes of this session (read-your-writes), and never an older state than the session has already
 *   seen
 * - 'local': the current state of a node's data, which may be stale
 */
export type Consistency = 'linearizable' | 'lease' | 'session' | 'local';

/** Type of integers in results. Beyond a number's range, 'auto' gives a bigint and 'number' throws INTEGER_RANGE. */
export type Integers = 'auto' | 'number' | 'bigint';

/** Server for reads: the leader, any server, or the server with this address. */
export type ReadFrom = 'leader' | 'any' | (string & {});

/** Options of a single call. They override the defaults that were set for the database. */
export interface CallOptions {
  /** Aborts the call. A write that was already sent may still take effect; the error's `outcome` says what is known. */
  readonly signal?: AbortSignal | undefined;
  /** Timeout for the whole call, including retries, in milliseconds. Default 30 000. */
  readonly timeoutMs?: number | undefined;
  /** Consistency level of a read. Default 'linearizable', or 'session' inside a session. */
  readonly consistency?: Consistency | undefined;
  /** Type of integers in results. Default 'auto'. */
  readonly integers?: Integers | undefined;
  /**
   * Format in which a `Date` or a `Temporal.Instant` is bound, for every table: 'sqlite' can be compared with
   * CURRENT_TIMESTAMP. If unset, it is 'iso', but a statement refuses the value beside times of another format.
   */
  readonly dates?: DateFormat | undefined;
  /** Row format. Default 'indexed'. */
  readonly rows?: RowForm | undefined;
  /** How far the node may lag behind the leader. Applies only with consistency 'local'. */
  readonly maxStaleness?:
    | { readonly ms?: number | undefined; readonly entries?: number | undefined }
    | undefined;
  /** Server for reads (writes go to the leader). Default: the node in this process if any, otherwise the leader. */
  readonly readFrom?: ReadFrom | undefined;
  /**
   * Idempotency key: a write that is sent again with the same key, even by another process, does not run again and
   * returns its first result. For `execute`, `query`, `first` and `batch` of a database, session or connection. Keys
   * are kept for a day. Throws KEY_REUSED if the key belongs to another write.
   */
  readonly key?: string | undefined;
}
