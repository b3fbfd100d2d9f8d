// The types of this folder that the package exports.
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

/** The leader, as far as this node knows. */
export interface LeaderHint {
  readonly id: NodeId;
  readonly address: string;
}

/** The part of the node's status that describes bootstrapping, backups and the application's readiness. */
export interface ProgramReport {
  /** Set while the node is bootstrapping a cluster with its peers. */
  readonly bootstrap?: BootstrapReport | undefined;
  /** Addresses in the node's option `peers` or `join` at which a different cluster answers. */
  readonly otherClusters?: readonly string[] | undefined;
  /** The state of this node's backups; undefined if it makes none. */
  readonly backup?: BackupReport | undefined;
  /** While the node has no leader: how far the backups reach. */
  readonly archive?: ArchiveReport | undefined;
  /** Whether the databases for which the application declares a schema are ready; undefined if it declares none. */
  readonly readiness?: Readiness | undefined;
}

/** State of the node in this process, from `node.status()`. */
export interface NodeStatus extends ProgramReport {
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
  /** True if the node cannot store writes, or has fallen behind, because its disk has too little free space. */
  readonly diskFull: boolean;
  /** Missing if the disk cannot be measured, and in older releases. */
  readonly space?: SpaceReport | undefined;
  /** Missing in older releases, which know only format 1. */
  readonly logDowngrade?: LogDowngradeState | undefined;
  /** The last log entry since the start that did not fit this node's replica. */
  readonly mismatch?: MismatchReport | undefined;
  /** On a leader: how far the commit time of new writes is ahead of its clock, if it is. */
  readonly commitAheadMs?: number | undefined;
  /** The last entry that did not fit this replica, or that of a follower. No earlier backup can be rolled forward beyond it. */
  readonly mismatchIndex?: number | undefined;
  /** After a conversion to log format 1: no entry after this one has format 2, which older releases cannot apply. */
  readonly convertedIndex?: number | undefined;
  /** Recent evidence that this node makes progress, from which its health is judged. */
  readonly health: HealthEvidence;
  /** On a follower: the voters that answer the leader but not this node, which would hinder an election. */
  readonly unreachableVoters?: readonly NodeId[] | undefined;
  /** Why the node's recent `lease` reads got no lease, and so cost as much as `linearizable` ones. */
  readonly noLeaseReason?: string | undefined;
  /** Set on a node with the option `replica`. */
  readonly replica?: ReplicaReport | undefined;
  /** On the leader: the nodes with the option `replica` to which it sends the log; undefined = none. */
  readonly replicas?: readonly ReplicaLag[] | undefined;
  /** @internal The capability bits of each other member whose software this node knows, by id. C dqlite has none. */
  readonly memberAbilities?: Readonly<Record<string, number>> | undefined;
  /** On the leader: the transactions that have kept other writes waiting for several seconds. */
  readonly blockers?: readonly ActivityEntry[] | undefined;
  /** On the leader: the databases whose writes wait for several seconds, or time out, behind many holders in turn. */
  readonly longQueues?: readonly LongQueue[] | undefined;
  /** Event counts since this node started. */
  readonly counters: {
    readonly entriesProposed: number;
    readonly transactionsProposed: number;
    readonly syncs: number;
    readonly entriesWritten: number;
    readonly readRounds: number;
    /** Reads with consistency `lease` that needed no message to another node. */
    readonly leasedReads: number;
    readonly snapshotsTaken: number;
    readonly snapshotsInstalled: number;
    readonly elections: number;
  };
  readonly logBytes: number;
  /** Progress of long-running work, such as taking a snapshot or catching up with the log. */
  readonly work: readonly WorkProgress[];
  /** How far the log is replicated to each other member. Empty unless this node is the leader. */
  readonly followers: readonly {
    readonly id: NodeId;
    readonly match: LogIndex;
    /** Replication state: 'probe', 'pipeline', 'snapshot', or 'silent' (a spare, or no recent answer). */
    readonly state: string;
    readonly lag: number;
    /** The evidence that the leader has, which says nothing about the member's disk or what it has applied. */
    readonly health: HealthEvidence;
  }[];
  /** The node's software and host; undefined if they are unknown. */
  readonly profile?: ProfileReport | undefined;
}
