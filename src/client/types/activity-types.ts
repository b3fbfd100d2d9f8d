import type { LockReason, QuorateError, Value } from '../../common/base/public.ts';
import type {
  ActivityEntry,
  ConflictEntry,
  RunningMigration,
} from '../../common/metrics/public.ts';

/**
 * Message on the `node:diagnostics_channel` named `quorate:statement`, sent when a call that ran SQL has ended. Reads
 * through `db.local` send none.
 */
export interface StatementEvent {
  readonly database: string;
  /** For a batch, the SQL of all its statements, concatenated. */
  readonly sql: string;
  /** Time at which the call began, in ms since 1970. */
  readonly startedAt: number;
  readonly durationMs: number;
  /** The part of `durationMs` in which the call waited for the write lock. */
  readonly waitedMs: number;
  /** Set if a concurrent transaction has taken the write lock for this call. */
  readonly lockReason: LockReason | undefined;
  /** Number of returned rows. */
  readonly rows: number;
  readonly rowsAffected: number;
  /** Error of the call; its `outcome` tells what happened to a write. */
  readonly error: QuorateError | undefined;
  /** Returns each statement's parameters. It is a function so that logging the event does not print their values. */
  parameters(): readonly (readonly Value[] | Readonly<Record<string, Value>>)[];
}

/** The result of `cluster.activity()`. */
export interface ClusterActivity {
  /** At most 1,000 of each node: first the holders of write locks, then long queries, then waiting writes. */
  readonly entries: readonly ActivityEntry[];
  /** Statements at which concurrent transactions have conflicted in the last five minutes: at most 100 of each node, the latest first. Absent if there are none. */
  readonly conflicts?: readonly ConflictEntry[];
  /** The migrations and dry runs that are under way. Absent if there are none. */
  readonly migrations?: readonly RunningMigration[];
  /** The members whose activity is missing, because they did not answer or run C dqlite. */
  readonly unknown: readonly { readonly address: string; readonly reason: string }[];
}
