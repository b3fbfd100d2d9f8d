// JSON messages between the dashboard page and a node's HTTP port. Ids and 64-bit integers are strings.
import type { BackupReport, Outcome, Role } from '../common/base/public.ts';
import type {
  ActivityEntry,
  LatencyHistogram,
  NodeMeasurements,
  ProfileReport,
  ReplicaLag,
  ReplicaReport,
  RunningMigration,
} from '../common/metrics/public.ts';

/** A member of the cluster, with the same health assessment as `quorate status` shows. */
export interface MemberReport {
  readonly id: string;
  readonly address: string;
  readonly role: Role | '';
  /** Whether the member answers the node that serves the page. */
  readonly answers: boolean;
  /** The address through which it answers, if that node cannot reach its own. */
  readonly reachedThrough?: string | undefined;
  /** Set if that node cannot reach the member, but the leader can. */
  readonly heardByLeader?: boolean | undefined;
  readonly leader: boolean;
  /** Log entries that the leader has and this member lacks; missing if unknown. */
  readonly lag?: number | undefined;
  /** Size of the member's log on disk. */
  readonly logBytes?: number | undefined;
  /** Number of transactions that the member has run as leader since it started. */
  readonly transactions?: number | undefined;
  readonly term?: number | undefined;
  readonly applied?: number | undefined;
  /** What is wrong, and what to do. */
  readonly problem?: string | undefined;
  /** Details of the member's process and host; missing if it has not reported them. */
  readonly profile?: ProfileReport | undefined;
  /** How far the member's clock is ahead of that of the node serving the page, in ms, give or take the latency. */
  readonly clockMs?: number | undefined;
}

/** A node with the option `replica`, as `quorate status` shows it. */
export interface ListedReplica {
  readonly id: string;
  readonly address: string;
  readonly state: ReplicaLag['state'] | ReplicaReport['state'];
  /** Log entries that the leader has and this replica lacks; missing if unknown. */
  readonly lag?: number | undefined;
  readonly reason: string;
}

export interface ClusterReport {
  /** Time of the answer, in ms since 1970. */
  readonly at: number;
  /** The node that serves the page. */
  readonly address: string;
  readonly canWrite: boolean;
  /** Whether the caller's token forbids changes, whatever the node allows. */
  readonly isTokenReadOnly: boolean;
  readonly ok: boolean;
  /** Whether the cluster accepts writes; missing if the node that serves the page cannot tell. */
  readonly writes?: boolean | undefined;
  /** Whether a transaction or a long queue keeps the writes to a database waiting. */
  readonly isBlocked?: boolean | undefined;
  /** Set if the cluster may well work, but the node that serves the page reaches too few members to tell. */
  readonly isUnknown?: boolean | undefined;
  readonly summary: string;
  /** Findings that do not make the cluster unhealthy, such as a member that alone is unencrypted. */
  readonly warnings?: readonly string[] | undefined;
  readonly members: readonly MemberReport[];
  /** Missing if no replica is known. */
  readonly replicas?: readonly ListedReplica[] | undefined;
  readonly databases: readonly string[];
  /** The newest scheduled backup, and the time up to which later writes are saved; missing if none are made. */
  readonly backup?: Pick<BackupReport, 'last' | 'loggedTo'> | undefined;
  /** Measurements of the node that serves the page. */
  readonly node: OwnMeasurements;
}

/** The long parts of a node's measurements, which the page requests separately. */
export type ActivityReport = Pick<NodeMeasurements, 'events' | 'slowStatements'>;
export type OwnMeasurements = Omit<NodeMeasurements, keyof ActivityReport>;

/** The write locks and long queries of all members, as `cluster.activity` returns them. */
export interface InProgressReport {
  readonly entries: readonly ActivityEntry[];
  readonly migrations?: readonly RunningMigration[];
  readonly unknown: readonly { readonly address: string; readonly reason: string }[];
  /** The further flags that `quorate cancel` needs. */
  readonly tlsFlags: readonly string[];
}

export interface PastMeasurements {
  readonly at: number;
  /** Time at which the node started. Its counters begin at zero then. */
  readonly startedAt: number;
  readonly commits: LatencyHistogram;
  readonly reads: LatencyHistogram;
  readonly residentBytes: number;
  readonly logBytes?: number | undefined;
  readonly freeBytes?: number | undefined;
  /** Whether the node was leader, and so ran all writes. */
  readonly leads: boolean;
}

export interface ColumnReport {
  readonly name: string;
  readonly type: string;
}

export interface TableReport {
  readonly name: string;
  readonly kind: 'table' | 'view' | 'virtual';
  readonly columns: readonly ColumnReport[];
}

export interface LockReport {
  readonly name: string;
  readonly holder: string;
  readonly heldMs: number;
  readonly waiting: number;
}

export interface TablesReport {
  readonly tables: readonly TableReport[];
  /** Number of tables that are not in the list, because it would be too long. */
  readonly more: number;
  /** Size of the whole database. */
  readonly bytes: number;
  readonly locks: readonly LockReport[];
}

/** The size of a table. It is requested separately from the list of tables, because measuring reads every page. */
export interface TableSize {
  readonly name: string;
  readonly rows: number;
  readonly bytes: number;
  readonly indexBytes: number;
}

/** A value in a query result. Truncated texts, blobs and numbers that JSON cannot carry exactly are SpecialCells. */
export type Cell = null | string | number | SpecialCell;

export interface SpecialCell {
  readonly kind: 'integer' | 'real' | 'text' | 'blob';
  /** For a blob: its beginning in hexadecimal digits. */
  readonly text: string;
  /** Length of the whole value if `text` is only a part: characters of a text, bytes of a blob. */
  readonly length?: number | undefined;
}

export interface StatementReport {
  readonly sql: string;
  readonly columns: readonly string[];
  readonly rows: readonly (readonly Cell[])[];
  /** Why the result was truncated; missing if it is complete. */
  readonly cut?: string | undefined;
  /** Number of rows that an INSERT, UPDATE or DELETE has changed. */
  readonly changed?: number | undefined;
  /** What has become of a write or a COMMIT by the end of the run. */
  readonly outcome?: Outcome | undefined;
  readonly ms: number;
}

export interface FailedStatement extends Pick<StatementReport, 'sql' | 'outcome'> {
  /** Number of the statements after it. */
  readonly notRun: number;
}

export interface SqlReport {
  /** The statements that have succeeded. */
  readonly statements: readonly StatementReport[];
  readonly error?: string | undefined;
  /** Missing if the error is not that of one statement. */
  readonly failed?: FailedStatement | undefined;
}

/** What the node remembers of a run. */
export interface KeptReport {
  /** How far the run got, without its rows; missing if the node does not know the run. */
  readonly report?: SqlReport | undefined;
}

/** Maximum length of the SQL of a run. It suffices for hand-typed SQL; database dumps go elsewhere. */
export const SQL_MAX: number = 1024 * 1024;

export interface SqlQuestion {
  readonly database: string;
  readonly sql: string;
  /** A random name for this run, with which the page can stop it and ask what it has committed. */
  readonly id: string;
  /** Returns SQLite's plan for each statement instead of its rows. */
  readonly isPlan: boolean;
  /** True if the user pressed Run. SQL that runs because a link was opened may only read: any site can link here. */
  readonly mayWrite: boolean;
}

/** Why a migration is not applied. */
export interface ProblemReport {
  /** Whether the migration has failed. Otherwise it only waits. */
  readonly isFailure: boolean;
  readonly text: string;
  readonly details: readonly string[];
  /** Command lines that an operator can run to unblock the migration. */
  readonly commands: readonly string[];
}

export interface InstanceReport {
  readonly name: string;
  readonly process: string;
  readonly release: string;
  readonly lastContact: string;
  readonly state: string;
}

/** A namespace as `describeNamespace` of the module `migrations` describes it, which the page cannot import. */
export interface MigrationsReport {
  readonly namespace: string;
  readonly version: number;
  readonly newestVersion: number;
  readonly floor: number;
  readonly phase: string;
  readonly next: readonly { readonly name: string; readonly kind: string }[];
  readonly controls: readonly string[];
  readonly instances: readonly InstanceReport[];
  readonly hiddenInstances?: string | undefined;
  readonly progress: readonly string[];
  readonly problems: readonly ProblemReport[];
  readonly applied: readonly {
    readonly name: string;
    readonly kind: string;
    readonly by: string;
    readonly release: string;
    readonly finishedMs: number;
    readonly pages: number;
  }[];
}
