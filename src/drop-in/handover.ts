import type { ExternalStatement, ExternalWrite } from '../adapters/index.ts';
import type {
  ConnectionCounters,
  LocalQuery,
  LocalTransaction,
  TransactionOrigin,
} from '../client/index.ts';
import type { Failure } from './failure.ts';

/* What the two threads tell each other about a transaction whose pages are on the caller's thread. DESIGN.md has the rules. */

/** What the caller needs to go on with a transaction. It is valid until the connection's next call. */
export interface Handover {
  /** Set while no statement has run. The caller then begins anew, on this version. */
  readonly origin: TransactionOrigin | undefined;
  readonly counters: ConnectionCounters;
  /** Whether the leader has proved, since BEGIN, that it still leads. */
  readonly isProven: boolean;
}

/** Without a `Handover` the caller drops its pages. After 'accepted' they have become the next version of the database. */
export type HandoverState = Handover | 'accepted' | undefined;

export type Outcome<T> = { readonly value: T } | { readonly failure: Failure };

/** A statement that the caller has tried, and whose outcome the application has not seen. */
export interface Attempt {
  readonly sql: string;
  readonly outcome: Outcome<ReturnType<LocalTransaction['run']>>;
}

/** The time of one run of a statement, which stands for `weight` runs in the node's statistics. */
export interface Sample {
  readonly sql: string;
  readonly weight: number;
  readonly ranMs: number;
}

/** What the caller has done in the transaction of connection `id` since its last report. */
export interface Report {
  readonly id: number;
  /** The positions of the statements among all that it has run in this transaction, and their size in a record. */
  readonly from: number;
  readonly to: number;
  readonly bytes: number;
  readonly writes: readonly ExternalWrite[];
  readonly samples: readonly Sample[];
  readonly counters: ConnectionCounters;
  /** The statement of the call that brings this report. */
  readonly attempt: Attempt | undefined;
}

/** What the caller does for the bridge's thread, while it waits for an answer. */
export interface Callbacks {
  run(query: LocalQuery): ReturnType<LocalTransaction['run']>;
  leave(): ReturnType<LocalTransaction['leave']>;
  statements(from: number, to: number): readonly ExternalStatement[];
}

export interface Callback {
  /** The connection. */
  readonly id: number;
  readonly callback: keyof Callbacks;
  readonly args: readonly unknown[];
}

/** The last statement that the transaction of connection `id` has run on the caller's thread. */
export interface LatestStatement {
  readonly id: number;
  readonly sql: string;
}
