import { assert } from './errors/assert.ts';

declare const brand: unique symbol;

/** Position in the replicated log, from 1; 0 = before the first entry. A safe integer. */
export type LogIndex = number & { readonly [brand]: 'LogIndex' };
/** Raft term, from 1; 0 = none yet. A safe integer. */
export type Term = number & { readonly [brand]: 'Term' };
/** ID of a node: a non-zero unsigned 64-bit integer. 0n means no node. */
export type NodeId = bigint;

/** Checks a number that becomes a log index. Throws AssertionError unless it is a safe integer ≥ 0. */
export function logIndex(value: number): LogIndex {
  assert(Number.isSafeInteger(value) && value >= 0, () => `not a log index: ${value}`);
  return value as LogIndex;
}

/** Checks a number that becomes a term. Throws AssertionError unless it is a safe integer ≥ 0. */
export function term(value: number): Term {
  assert(Number.isSafeInteger(value) && value >= 0, () => `not a term: ${value}`);
  return value as Term;
}

/** Role of a member: a voter votes and stores the log, a stand-by only stores the log, a spare waits in reserve. */
export type Role = 'voter' | 'stand-by' | 'spare';

/** A member of the cluster, with the address at which clients and other members reach it. */
export interface Member {
  readonly id: NodeId;
  readonly address: string;
  readonly role: Role;
}

/** Members in the order in which they were added; the order is part of the replicated bytes. */
export interface Configuration {
  readonly members: readonly Member[];
}

/** State of the scheduled backups, as far as the reporting node knows it. */
export interface BackupReport {
  /** Name of the newest backup by any member; '' = none yet. The name begins with the time of the backup. */
  readonly last: string;
  /** Why this node could not make a backup, and what to do; '' = nothing is wrong. */
  readonly problem: string;
  /** A restore has all writes acknowledged before this time, in ms since 1970. Set if this node archives the log. */
  readonly loggedTo?: number | undefined;
  /**
   * Age in ms of the oldest write that this member has not found in the backup destination; 0 = there is none. Missing
   * if the member has no data, or does not archive the log.
   */
  readonly lagMs?: number | undefined;
  /** A restore has all writes up to this log index, as far as this member has seen. */
  readonly archivedIndex?: number | undefined;
  /** The directory or bucket to which this member writes backups. */
  readonly place?: string | undefined;
  /** Whether this member would archive the log beside the backups; false with `--backup-log off`. */
  readonly keepsLog?: boolean | undefined;
  /** Ids of this member's keys for backups, beginning with the one that encrypts. */
  readonly keyIds?: readonly string[] | undefined;
  /** The backups whose key this member lacks. */
  readonly locked?: readonly { readonly name: string; readonly keyId: string }[] | undefined;
  /** The databases that have failed their integrity check in the newest backup. */
  readonly damaged?: readonly string[] | undefined;
  /**
   * Whether the line of the newest backup holds the cluster's history. It is 'foreign' after a revert to a snapshot,
   * until a new line has begun, and 'pending' until a member that has just started has compared the two.
   */
  readonly history?: 'own' | 'foreign' | 'pending' | 'unknown' | undefined;
  /** The lines of backups from before a revert to a snapshot, each as `--cluster` selects it. */
  readonly abandonedLines?: readonly string[] | undefined;
  /** The lines that `quorate lines keep` has retired, and that may have been written to since. */
  readonly retiredLinesInUse?: readonly string[] | undefined;
  /** Set by the member that made the newest backup, if that took more than half of the time between two backups. */
  readonly slow?: { readonly tookMs: number; readonly intervalMs: number } | undefined;
  /** @internal No backup is outstanding because of a log entry up to this index (see `NodeStatus.mismatchIndex`). */
  readonly takenAfter?: number | undefined;
}

/** @internal The last log entry that a restore of a cluster's backups would have. */
export interface ArchiveEnd {
  readonly index: number;
  /** Missing if the entry is in no log file that could be read. */
  readonly term?: number | undefined;
  /** In ms since 1970. */
  readonly time: number;
  /** The cluster's name in the names of its backups. */
  readonly cluster: string;
  /** Whether a restore needs a backup key. */
  readonly isEncrypted?: boolean | undefined;
}

/** @internal What a look at the backup destination has found: the `end` of the archive, or else a `problem`. */
export interface ArchiveReport {
  readonly place: string;
  readonly end?: ArchiveEnd | undefined;
  readonly problem?: string | undefined;
}

/** Kinds of log entries: a command for the state machine, a no-op (barrier), or a complete new list of members. */
export type EntryType = 'command' | 'barrier' | 'configuration';

/** One entry of the replicated log. `data.length` is a multiple of 8. The bytes are never changed. */
export interface Entry {
  readonly term: Term;
  readonly type: EntryType;
  readonly data: Uint8Array;
}

/**
 * Whether an entry may follow an entry of `previousTerm`. Terms never decrease, except that dqlite's recovery tool
 * writes term 1 when it sets new members for a cluster that has lost its majority (disk-format.md §11).
 */
export function mayFollow({ term, type }: Entry, previousTerm: number): boolean {
  return term >= previousTerm || (type === 'configuration' && term === 1);
}

/** An SQL value: NULL, an integer or real number, text, or a blob. */
export type Value = null | number | bigint | string | Uint8Array;

/** Page size of every database, in bytes; fixed by the replicated format (fsm.md §1). */
export const PAGE_SIZE_BYTES = 4096;

/** The first 16 bytes of every SQLite file (sqlite.org/fileformat.html). */
export const SQLITE_MAGIC = 'SQLite format 3\0';

/** Whether SQLite can store the integer. */
export function isInt64(integer: bigint): boolean {
  return BigInt.asIntN(64, integer) === integer;
}

/** Recent evidence that a member makes progress. An age is undefined if there is no such evidence. */
export interface HealthEvidence {
  /** How long ago the member last had, on disk and applied, everything that the leader had committed. */
  readonly caughtUpAgeMs?: number | undefined;
  /** How long ago the member last completed a round trip to the leader, or the leader one to a majority. */
  readonly roundTripAgeMs?: number | undefined;
  /**
   * How long ago the member last had a backlog: it had not stored a write within a second of its commit, or within an
   * election timeout if that is longer. Only the member itself reports this.
   */
  readonly backlogAgeMs?: number | undefined;
  /** For how long the oldest unfinished disk operation has been waiting; 0 = there is none. */
  readonly diskWaitMs: number;
  /** The age at which evidence no longer counts: 5 s, or three election timeouts if that is longer. */
  readonly limitMs: number;
}

/** Whether a member is healthy, or else why not. */
export type MemberCondition =
  'healthy' | 'quarantined' | 'disk-full' | 'disk-stalled' | 'cut-off' | 'behind';

/** Stands for "no row was inserted" where 0 would be ambiguous. SQLite itself never chooses this row id. */
export const NO_ROWID: bigint = -(2n ** 63n);

/**
 * Why a concurrent transaction has taken the write lock (docs/build/concurrent-transactions.md).
 * - `schema`: it changes the schema, or its database does not exist yet;
 * - `connection-state`: it uses a setting or a temporary table of its connection, or runs on a drop-in driver;
 * - `script`: it sends a script with BEGIN, COMMIT or ROLLBACK in it. With `BEGIN CONCURRENT`, also a batch, or
 *   parameters for several statements;
 * - `size`: it exceeds `concurrentBytes`, or changes many pages while the node is short of memory, or begins while
 *   `concurrentTransactions` others are running statements;
 * - `clock`: it is about to see a result that would differ a second later. Storing the time takes no lock. Nor do the
 *   first ten attempts with `retries` or `retryTransaction`, except on a dedicated connection, after an attempt whose
 *   callback has paused for a second, or if `timeoutMs` leaves little time for another;
 * - `last-retry`: it runs for the last time;
 * - `contention`: it begins with the same statement as others of which most have just conflicted. This lasts 1 to 4 s;
 * - `older-leader`: the leader runs C dqlite.
 */
export type LockReason =
  | 'schema'
  | 'connection-state'
  | 'script'
  | 'size'
  | 'clock'
  | 'last-retry'
  | 'contention'
  | 'older-leader';

/** @internal A table or view, and its database. */
export interface TableName {
  readonly database: string;
  readonly table: string;
}

/** @internal A table or view that uses a text key. */
export interface TextKeyTable extends TableName {
  /** Whether it uses `quorate_search_words`. */
  readonly usesSearchWords?: boolean | undefined;
}
