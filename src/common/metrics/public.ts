// The part of this folder that belongs to the package's public API.
import type {
  ArchiveReport,
  BackupReport,
  DefectCounts,
  HealthEvidence,
  LockReason,
  LogIndex,
  LogRecord,
  Member,
  MemberCondition,
  NodeId,
  Readiness,
  Role,
  Term,
  TextKeyTable,
} from '../base/public.ts';

/** A node's current measurements, from `node.measurements()` or as JSON on the HTTP port. Counters begin at startup. */
export interface NodeMeasurements {
  /** Time of the measurements, in ms since 1970. */
  readonly at: number;
  /** Time at which the node started, in ms since 1970. */
  readonly startedAt: number;
  /** The version of Quorate. */
  readonly version: string;
  readonly address: string;
  /** 'starting': the node is loading its data. 'busy': it did not answer in time, so these are earlier values. */
  readonly state: 'starting' | 'running' | 'busy' | 'stopped';
  /** Expiry time of the node's certificate, if it has one. */
  readonly certificateEndsAt?: number | undefined;
  /** Id of the key that encrypts the node's data directory; '' = not encrypted. */
  readonly encryptionKeyId?: string | undefined;
  /** Progress of running long tasks, such as loading the databases. */
  readonly work: readonly WorkProgress[];
  /** State of the consensus protocol; missing while the node starts. */
  readonly raft?: RaftMeasurements | undefined;
  /** Measurements of the replicated log on the disk; missing while the node starts. */
  readonly log?: LogMeasurements | undefined;
  /** State of the scheduled backups; missing if the node makes none. */
  readonly backup?: BackupReport | undefined;
  /** On the leader: how far the commit time of new writes is ahead of its clock; missing if it is not. */
  readonly commitAheadMs?: number | undefined;
  /** On the leader: up to 100 scheduled jobs whose last run has failed; missing if there are none. */
  readonly failingJobs?: readonly FailingJob[] | undefined;
  /** Relayed connections of clients; missing if there has been none. */
  readonly relays?: RelayCounts | undefined;
  readonly requests: RequestMeasurements;
  /** Delays of timers on the consensus thread: how long the thread was busy or was waiting for a CPU. */
  readonly timerDelay: LatencyHistogram;
  readonly memory: MemoryMeasurements;
  /** Measurements of each database, sorted by name. */
  readonly databases: readonly DatabaseMeasurements[];
  /** The statements that took most time in total, in descending order. */
  readonly slowStatements: readonly SlowStatement[];
  /** The latest messages that the node has logged, oldest first. */
  readonly events: readonly LogRecord[];
  /** Number of messages that the node has logged, by level. */
  readonly logged: { readonly info: number; readonly warn: number; readonly error: number };
  /** Number of messages that could not be written to the log. */
  readonly droppedLogMessages?: number | undefined;
  readonly defects?: DefectCounts | undefined;
}

/** The leader, as far as this node knows. */
export interface LeaderHint {
  readonly id: NodeId;
  readonly address: string;
}

/** The part of the node's status that describes bootstrapping, backups and the application's readiness. */
export interface ProgramReport {
  /** @internal Set while the node is bootstrapping a cluster with its peers. */
  readonly bootstrap?: BootstrapReport | undefined;
  /** Addresses in the node's option `peers` or `join` at which a different cluster answers. */
  readonly otherClusters?: readonly string[] | undefined;
  /** The state of this node's backups; undefined if it makes none. */
  readonly backup?: BackupReport | undefined;
  /** @internal While the node has no leader: how far the backups reach. */
  readonly archive?: ArchiveReport | undefined;
  /** Whether the databases for which the application declares a schema are ready; undefined if it declares none. */
  readonly readiness?: Readiness | undefined;
  /** The connections of clients that reach one member through another; undefined if there has been none. */
  readonly relays?: RelayCounts | undefined;
  /** On a spare, whose own `members` are missing or outdated: the members that the leader has last listed. */
  readonly membersAtLeader?: readonly Member[] | undefined;
}

/** The relayed connections of clients that are open at a node. */
export interface RelayCounts {
  /** Connections that this node relays to another member. */
  readonly passedOn: number;
  /** Connections that another node relays to this one. */
  readonly served: number;
}

/** The fields of a node's status that `node.status()` and `cluster.status(address)` have in common. */
export interface CommonNodeStatus extends ProgramReport {
  readonly id: NodeId;
  readonly address: string;
  readonly role: 'leader' | 'candidate' | 'follower';
  /** The node's role in the cluster: voter, stand-by or spare; undefined if it is not a member. */
  readonly memberRole: Role | undefined;
  readonly term: Term;
  readonly leader: LeaderHint | undefined;
  readonly members: readonly Member[];
  /** Index of the last entry in this node's log. */
  readonly lastIndex: LogIndex;
  /** Term of that entry. */
  readonly lastTerm?: number | undefined;
  /** Index of the last log entry that is on this node's disk. */
  readonly stored: LogIndex;
  /** Index of the last log entry that this node knows to be committed. */
  readonly commit: LogIndex;
  /** Index of the last log entry that is visible to reads on this node. */
  readonly applied: LogIndex;
  readonly snapshotIndex: LogIndex;
  readonly databases: readonly string[];
  /** True if the node may have lost data that it had acknowledged, so it neither votes nor acknowledges writes. */
  readonly quarantined: boolean;
  /** True if the node cannot store writes, or is behind, for lack of disk space. */
  readonly diskFull: boolean;
  /** Missing if the disk cannot be measured. */
  readonly space?: SpaceReport | undefined;
  /** How far the node has converted its log to format 1. */
  readonly logDowngrade?: LogDowngradeState | undefined;
  /** The last log entry since the start that did not fit this node's data. */
  readonly mismatch?: MismatchReport | undefined;
  /** On a leader: how far the commit time of new writes is ahead of its clock, if it is. */
  readonly commitAheadMs?: number | undefined;
  /** The time since a statement has met a defect on this node, if that was in the last hour. */
  readonly defectAgeMs?: number | undefined;
  /** On a follower: the voters that answer the leader but not this node, which would hinder an election. */
  readonly unreachableVoters?: readonly NodeId[] | undefined;
  /** Why the node's recent `lease` reads got no lease, and so cost as much as `linearizable` ones. */
  readonly noLeaseReason?: string | undefined;
  /** @internal While a member lacks the text keys: up to ten tables and views that use them. */
  readonly textKeyTables?: readonly TextKeyTable[] | undefined;
  /** Set on a node with the option `replica`. */
  readonly replica?: ReplicaReport | undefined;
  /** On the leader: the nodes with the option `replica` to which it sends the log; undefined = none. */
  readonly replicas?: readonly ReplicaLag[] | undefined;
  /** On the leader: the transactions that have kept other writes waiting for several seconds. */
  readonly blockers?: readonly ActivityEntry[] | undefined;
  /** On the leader: the databases whose writes wait for several seconds, or time out, behind many holders in turn. */
  readonly longQueues?: readonly LongQueue[] | undefined;
  /** On the leader: up to 100 scheduled jobs whose last run has failed; undefined = none. */
  readonly failingJobs?: readonly FailingJob[] | undefined;
  /** Size of the log on disk. */
  readonly logBytes: number;
  /** Progress of long-running work, such as taking a snapshot or catching up with the log. */
  readonly work: readonly WorkProgress[];
  /** Version, memory, disk space and other facts about the node's process. Missing if unknown. */
  readonly profile?: ProfileReport | undefined;
}

/** Facts that a node reports to the other members about its process, such as version, memory and disk space. */
export interface NodeProfile {
  readonly version: string;
  readonly startedAt: number;
  /** Times between which the node's certificate is valid, if it has one. */
  readonly certificateBeginsAt?: number | undefined;
  readonly certificateEndsAt?: number | undefined;
  /** Why the node cannot use its current certificate or token files; missing if it can. */
  readonly credentialsProblem?: string | undefined;
  /** Id of the key that encrypts the data directory; '' = not encrypted. */
  readonly encryptionKeyId?: string | undefined;
  /** @internal Flags of `quorate start` that match the node's options, with placeholders for paths and secrets. */
  readonly startFlags?: readonly string[] | undefined;
  /** @internal A `ConfiguredBy`, so that remedies can name a setting in those terms. */
  readonly configuredBy?: string | undefined;
  /** @internal Values of the settings in which members must agree, by flag. */
  readonly sharedSettings?: Readonly<Record<string, string>> | undefined;
  /**
   * Numbers of voters and stand-bys that the node maintains as leader; missing if roles are assigned manually.
   * @internal
   */
  readonly wantedRoles?: { readonly voters: number; readonly standbys: number } | undefined;
  /** @internal True if the node, with an empty directory, would create a cluster without asking another node. */
  readonly startsAlone?: boolean | undefined;
  /** URL of the node's dashboard, if it has one. */
  readonly dashboard?: string | undefined;
  /** @internal Tells the node's data directory from others on its host, such as a copy. */
  readonly directoryId?: string | undefined;
  /** Free bytes on the disk of the node's data directory, and the size of that disk. */
  readonly freeBytes?: number | undefined;
  readonly diskBytes?: number | undefined;
  /** Memory of the whole process. */
  readonly residentBytes?: number | undefined;
  /** Size of all databases, and how much of that is in memory. */
  readonly dataBytes?: number | undefined;
  readonly dataBytesInMemory?: number | undefined;
}

/** A `NodeProfile` plus the node's clock time and commit latencies. */
export interface ProfileReport extends NodeProfile {
  /** Time of the report by the node's own clock, in ms since 1970. */
  readonly at: number;
  /** Duration of requests that changed something, until a majority had the change. Counted by the leader. */
  readonly commits: LatencyHistogram;
}

/** How much data a node's disk can hold. That is about a third of its space, since snapshots need the rest. */
export interface SpaceReport {
  /** The largest total size of the databases, and the space that is then left for the log. */
  readonly limitBytes: number;
  readonly workingBytes: number;
  /** How much more data fits into any one database. Free pages count only as far as every database has them. */
  readonly availableBytes: number;
  /** True on a leader that refuses writes which add data, because they would not fit on a majority of the voters. */
  readonly refusesWrites: boolean;
}

/** A log entry that did not fit a node's data, so that the node or the entry's writer had wrong data. */
export interface MismatchReport {
  readonly index: number;
  readonly database: string;
  /** Time since the node found it. */
  readonly ageMs: number;
  /** Address of the leader that wrote the entry; missing if that was in an earlier term. */
  readonly writer?: string | undefined;
}

/** Whether a node has converted its Raft log to format 1, and the newest backup is from after that; 'off' = it runs without `raftLogFormat: 1`. */
export type LogDowngradeState = 'off' | 'pending' | 'done';

/** @internal What a node with the option `peers` tells the others while they bootstrap their cluster. */
export interface BootstrapReport {
  readonly peers: readonly string[];
  /** Id of the only node that this one allows to bootstrap the cluster; missing until all peers have answered. */
  readonly founder?: NodeId | undefined;
  /** Set while the node has data, such as a restored backup, and may not serve it yet: what it is waiting for. */
  readonly held?: string | undefined;
}

export interface WorkProgress {
  /** Name of the work, such as "loading the databases". */
  readonly task: string;
  readonly unit: 'bytes' | 'entries';
  readonly done: number;
  /** Total amount of work, counted in `unit`; 0 = unknown. */
  readonly total: number;
  readonly startedAt: number;
  /** Estimated time left; missing if unknown. */
  readonly remainingMs?: number | undefined;
}

/** A node's view of the cluster, and its position in the Raft log. */
export interface RaftMeasurements {
  readonly id: string;
  readonly role: 'leader' | 'candidate' | 'follower';
  /** The node's role in the cluster's configuration; missing if the node is not a member. */
  readonly memberRole?: Role | undefined;
  readonly term: number;
  readonly leader?: { readonly id: string; readonly address: string } | undefined;
  /** Whether the node may have lost data, and so has no vote. */
  readonly quarantined: boolean;
  /** Whether the node is healthy, or else why not; missing unless it is a voter or a stand-by. */
  readonly condition?: MemberCondition | undefined;
  /** The evidence from which `condition` follows. */
  readonly health?: HealthEvidence | undefined;
  /** Index of the last log entry. The next fields give the last entry that is on disk, committed, and applied. */
  readonly lastIndex: number;
  readonly stored: number;
  readonly commit: number;
  readonly applied: number;
  readonly snapshotIndex: number;
  /**
   * Log index up to which the database pages are saved on disk. A restart replays the log from there, or loads the Raft
   * snapshot if this is 0.
   */
  readonly checkpointIndex: number;
  /** Number of times that this node became leader. */
  readonly elections: number;
  readonly members: readonly MemberMeasurements[];
  /** Set on a node with the option `replica`. */
  readonly replica?: ReplicaReport | undefined;
  /** On the leader: the replicas to which it sends the log; missing if there are none. */
  readonly replicas?: readonly Omit<ReplicaLag, 'id'>[] | undefined;
}

/** A member of the cluster, as this node sees it. */
export interface MemberMeasurements {
  readonly id: string;
  readonly address: string;
  readonly role: Role;
  /** Number of log entries that the member lacks. Only the leader knows this for other members. */
  readonly lag?: number | undefined;
  /** Raft replication mode: 'probe', 'pipeline' or 'snapshot', or 'silent' if the member does not answer the leader. */
  readonly replication?: string | undefined;
  /** Whether the member is healthy as far as the leader can see; missing for a spare. */
  readonly condition?: MemberCondition | undefined;
}

/** A node's Raft log and disk. The counters begin at 0 when the node starts. */
export interface LogMeasurements {
  /** Bytes of log and snapshots on the disk. */
  readonly bytes: number;
  readonly state: 'ok' | 'full' | 'failed';
  /** Free bytes on the log's disk, and the size of that disk; missing while unknown. */
  readonly freeBytes?: number | undefined;
  readonly diskBytes?: number | undefined;
  /** See `SpaceReport.availableBytes`. */
  readonly availableBytes?: number | undefined;
  readonly syncs: number;
  readonly entriesWritten: number;
  readonly writtenBytes: number;
  readonly snapshotsTaken: number;
  readonly snapshotsInstalled: number;
  /** Durations from handing entries to the disk until they were durable. */
  readonly writes: LatencyHistogram;
}

/** Requests that this node has run itself. The leader runs all writes. */
export interface RequestMeasurements {
  /** Durations of requests that changed data, measured until a majority had the change. */
  readonly commits: LatencyHistogram;
  /** Durations of requests that changed nothing, outside of transactions. */
  readonly reads: LatencyHistogram;
  /** Number of failed requests by `QuorateError.code`. */
  readonly failures: Readonly<Record<string, number>>;
  /** Number of writers that are waiting for the write lock of a database. */
  readonly waitingWriters: number;
  readonly concurrent: ConcurrentMeasurements;
}

/** What this node has seen of concurrent transactions. */
export interface ConcurrentMeasurements {
  /** Number of those that now have private pages on this node, on its own threads or on the application's. */
  readonly open: number;
  /** Number of those that have written, and have committed without taking the write lock first. Counted by the leader. */
  readonly commits: number;
  readonly conflicts: number;
  /** Number of those that have taken the write lock and gone on as ordinary transactions. Counted by the leader. */
  readonly locks: Readonly<Record<LockReason, number>>;
}

/** Durations, counted in buckets. */
export interface LatencyHistogram {
  readonly count: number;
  readonly totalMs: number;
  /** Upper bounds of the buckets. */
  readonly boundsMs: readonly number[];
  /** Number of durations in each bucket. The last element counts those above the last bound. */
  readonly counts: readonly number[];
}

/** A node's use of memory. */
export interface MemoryMeasurements {
  /** Memory of the whole process. */
  readonly residentBytes: number;
  /** Size of the JavaScript heap of the application's thread, which started the node. */
  readonly heapBytes: number;
  /** Bytes allocated for database pages; `pageBytesFree` is the unused part. */
  readonly pageBytes: number;
  readonly pageBytesFree: number;
  /** Pages that were read from the disk since the start. */
  readonly pagesRead: number;
  /** Memory of the SQLite instance that writes. */
  readonly sqliteBytes: number;
}

/** The size and activity of one database. */
export interface DatabaseMeasurements {
  readonly name: string;
  readonly bytes: number;
  /** Transactions that this node has run as leader. */
  readonly transactions: number;
}

/** The runs of one statement, whatever its values. Runs of less than 100 ms are sampled, so sums are estimates. */
export interface SlowStatement {
  readonly database: string;
  /** The SQL, with `?` for its values. Long statements are truncated. */
  readonly sql: string;
  readonly count: number;
  /** Time spent running, without the waits for the write lock and for replication. */
  readonly totalMs: number;
  /** Time spent waiting for the write lock. */
  readonly waitedMs: number;
  readonly maxMs: number;
  /** Time of the latest recorded run, in ms since 1970. */
  readonly lastAt: number;
}

/** A queue for a write lock that moves, but too slowly. */
export interface LongQueue {
  readonly database: string;
  /** The number of writes that wait at the leader. More may wait in their clients. */
  readonly waiting: number;
  /** The longest recent wait, at the leader or in a client. */
  readonly waitedMs: number;
  /** Why the latest holder has taken the lock, if that is a concurrent transaction. */
  readonly lockReason?: LockReason | undefined;
}

/** A scheduled job whose last run has failed, and which an instance still registers. The error stays on the instance. */
export interface FailingJob {
  readonly database: string;
  readonly name: string;
  /** The number of its latest runs that have all failed. */
  readonly failures: number;
  /** Name of the instance that has begun its newest run. */
  readonly instance: string;
}

/** A transaction or statement in progress, from `cluster.activity()`. */
export interface ActivityEntry {
  /** What `cluster.cancel` takes. It names this transaction or statement, not its connection. */
  readonly id: string;
  /** Address of the node that reports it. */
  readonly node: string;
  readonly database: string;
  /** It is 'holding' the write lock, 'waiting' for it, or a query or read-only transaction that has been 'running' for a second or more. */
  readonly state: 'holding' | 'waiting' | 'running';
  /** The client's process and host, as it names them, and the address of its connection. */
  readonly client: string;
  /** Time since the transaction or the single statement began; for a holder, since it got the write lock. */
  readonly ageMs: number;
  /** Time since its last statement; 0 while one is under way. */
  readonly idleMs: number;
  /** Its current or last SQL, with `?` for the values; '' = not known. */
  readonly sql: string;
  /** The number of pipelined transactions that wait behind this waiting one in its process, if there are any. */
  readonly queued?: number | undefined;
  /** Set if this is a concurrent transaction that holds the write lock before its commit, or waits to do so. */
  readonly lockReason?: LockReason | undefined;
  /** Set if this is a migration. Cancelling it puts the migrations of its namespace on hold. */
  readonly migration?: { readonly namespace: string; readonly name: string } | undefined;
}

/** What a node is doing for a migration, from `cluster.activity()`. */
export interface RunningMigration {
  /** Address of that node. */
  readonly node: string;
  readonly database: string;
  readonly namespace: string;
  /** In a dry run of several migrations, the one that is being tried. */
  readonly name: string;
  /**
   * 'dry run', 'applying' or 'committing'. Of a backfill also 'backfilling' or 'repeating', and of an online migration
   * 'copying', 'indexing', 'comparing' or 'ready'. Later releases may have more.
   */
  readonly phase: string;
  /** How far it has come, such as 'statement 2 of 5'; '' = there is nothing to count. */
  readonly progress: string;
  /** Time since the phase began on this node. */
  readonly ageMs: number;
  /** Time since its last batch began; 0 in a phase without batches. */
  readonly idleMs: number;
}

/** The recent conflicts of concurrent transactions at one statement, from `cluster.activity()`. */
export interface ConflictEntry {
  /** Address of the node that has found them. */
  readonly node: string;
  readonly database: string;
  /** The statement whose result had changed, with `?` for the values; '' = the schema or the whole database had. */
  readonly sql: string;
  /** The client that had the latest conflict, as in `ActivityEntry`. */
  readonly client: string;
  /** Number of conflicts since the statement last went without one for five minutes. */
  readonly count: number;
  /** Time since the latest conflict. */
  readonly agoMs: number;
}

/** The state of a node with the option `replica`. */
export interface ReplicaReport {
  /**
   * 'current': it answers reads itself. 'copying': it is catching up, and forwards them meanwhile. 'forwarding': the leader
   * sends it no data. 'cut-off': it reaches no leader.
   */
  readonly state: 'current' | 'copying' | 'forwarding' | 'cut-off';
  /** Why it is in one of the last two states; otherwise ''. */
  readonly reason: string;
}

/** A replica as the leader sees it. */
export interface ReplicaLag {
  readonly id: bigint;
  readonly address: string;
  /** A 'slow' one gets no read lease, since writes would have to wait for it. A 'silent' one is soon forgotten. */
  readonly state: 'following' | 'copying' | 'slow' | 'silent';
  /** Number of log entries that it lacks. */
  readonly lag: number;
}
