import type {
  ArchiveReport,
  BackupReport,
  HealthEvidence,
  LogIndex,
  Member,
  NodeId,
  Readiness,
  Role,
  Term,
} from '../../common/base/public.ts';
import type {
  ActivityEntry,
  BootstrapReport,
  LogDowngradeState,
  LongQueue,
  MismatchReport,
  ProfileReport,
  ReplicaLag,
  ReplicaReport,
  SpaceReport,
  WorkProgress,
} from '../../common/metrics/public.ts';

/** Progress of a follower, as its leader sees it. */
export interface FollowerReport {
  readonly id: NodeId;
  /** The follower is known to have the log up to this index. */
  readonly match: LogIndex;
  /** Raft replication mode: 'probe', 'pipeline' or 'snapshot', or 'silent' if the follower does not answer. */
  readonly state: string;
  /** Number of entries that the follower lacks. */
  readonly lag: number;
  /** The leader's evidence that the follower makes progress. Leaders of older releases do not report it. */
  readonly health?: HealthEvidence | undefined;
}

/** State of one node, as `cluster.status(address)` reports it over the network. */
export interface NodeStatusReport {
  readonly id: NodeId;
  readonly address: string;
  readonly role: 'leader' | 'candidate' | 'follower';
  /** The node's role in the cluster's configuration; undefined if the node is not a member. */
  readonly memberRole: Role | undefined;
  readonly term: Term;
  readonly leader: { readonly id: NodeId; readonly address: string } | undefined;
  readonly members: readonly Member[];
  /** Index of the last log entry. The next fields give the last entry that is on disk, committed, and applied. */
  readonly lastIndex: LogIndex;
  readonly stored: LogIndex;
  readonly commit: LogIndex;
  readonly applied: LogIndex;
  readonly snapshotIndex: LogIndex;
  /** Term of the last log entry. Missing in older releases. */
  readonly lastTerm?: number | undefined;
  readonly databases: readonly string[];
  /** True if the node may have lost data that it had acknowledged, so that it neither votes nor acknowledges. */
  readonly quarantined: boolean;
  /** True if the node cannot store writes, or is behind, for lack of disk space. Older releases may not report this. */
  readonly diskFull: boolean;
  /** Missing if the disk cannot be measured, and in older releases. */
  readonly space?: SpaceReport | undefined;
  /** Missing in older releases, which know only format 1. */
  readonly logDowngrade?: LogDowngradeState | undefined;
  /** The last log entry since the start that did not fit this node's replica. */
  readonly mismatch?: MismatchReport | undefined;
  /** On a leader: how far the commit time of new writes is ahead of its clock, if it is. */
  readonly commitAheadMs?: number | undefined;
  /** Recent evidence that the node makes progress. Nodes of older releases do not report it. */
  readonly health?: HealthEvidence | undefined;
  /** On a follower: the voters that answer the leader but not this node, which would hinder an election. */
  readonly unreachableVoters?: readonly NodeId[] | undefined;
  /** Why the node's recent `lease` reads got no lease, and so cost as much as `linearizable` ones. */
  readonly noLeaseReason?: string | undefined;
  /** Set on a node with the option `replica`. */
  readonly replica?: ReplicaReport | undefined;
  /** On the leader: the nodes with the option `replica` to which it sends the log; undefined = none. */
  readonly replicas?: readonly ReplicaLag[] | undefined;
  /** On the leader: the transactions that have kept other writes waiting for several seconds. */
  readonly blockers?: readonly ActivityEntry[] | undefined;
  /** On the leader: the databases whose writes wait for several seconds, or time out, behind many holders in turn. */
  readonly longQueues?: readonly LongQueue[] | undefined;
  /** Event counters since the node started, by name: syncs, entriesWritten, transactionsProposed, readRounds, … */
  readonly counters: Readonly<Record<string, number>>;
  /** Size of the log on disk. */
  readonly logBytes: number;
  /** The followers of a leader; empty on other nodes. */
  readonly followers: readonly FollowerReport[];
  /** State of the scheduled backups; undefined if the node does not make any. */
  readonly backup?: BackupReport | undefined;
  /** While the node has no leader: how far the backups reach. */
  readonly archive?: ArchiveReport | undefined;
  /** Whether the application that embeds the node can take over in a rolling upgrade. Set if it uses migrations. */
  readonly readiness?: Readiness | undefined;
  /** Set while the node is bootstrapping a cluster with its peers. */
  readonly bootstrap?: BootstrapReport | undefined;
  /** Addresses in the node's option `peers` or `join` at which a different cluster answers. */
  readonly otherClusters?: readonly string[] | undefined;
  /** Long operations in progress. Nodes of older releases do not report them. */
  readonly work: readonly WorkProgress[];
  /** Version, memory, disk space and other facts about the node's process. Missing from nodes of older releases. */
  readonly profile?: ProfileReport | undefined;
}
