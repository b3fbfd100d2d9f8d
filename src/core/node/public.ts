// The types of this folder that the package exports.
import type {
  BackupReport,
  LogIndex,
  Member,
  NodeId,
  Readiness,
  Role,
  Term,
} from '../../common/base/public.ts';
import type { BootstrapReport, ProfileReport, WorkProgress } from '../../common/metrics/public.ts';

/** The leader, as far as this node knows. */
export interface LeaderHint {
  readonly id: NodeId;
  readonly address: string;
}

/** Facts that the application reports to its node. They are only shown in the status. */
export interface ProgramReport {
  /** Set while the node is bootstrapping a cluster with its peers. */
  readonly bootstrap?: BootstrapReport | undefined;
  /** The state of this node's backups; undefined if it makes none. */
  readonly backup?: BackupReport | undefined;
  /** Readiness of the databases whose schema the application declares; undefined = it declares none. */
  readonly readiness?: Readiness | undefined;
}

/** State of the node in this process, from `node.status()`. */
export interface NodeStatus extends ProgramReport {
  readonly id: NodeId;
  readonly address: string;
  readonly role: 'leader' | 'candidate' | 'follower';
  readonly memberRole: Role | undefined;
  readonly term: Term;
  readonly leader: LeaderHint | undefined;
  readonly members: readonly Member[];
  readonly lastIndex: LogIndex;
  readonly stored: LogIndex;
  readonly commit: LogIndex;
  readonly applied: LogIndex;
  readonly snapshotIndex: LogIndex;
  readonly databases: readonly string[];
  readonly quarantined: boolean;
  /** True if the disk is full. The node stores no writes until there is space. */
  readonly diskFull: boolean;
  /** Event counts since this node started. */
  readonly counters: {
    readonly entriesProposed: number;
    readonly transactionsProposed: number;
    readonly syncs: number;
    readonly entriesWritten: number;
    readonly readRounds: number;
    /** Reads with consistency `lease` that needed no heartbeat round. */
    readonly leasedReads: number;
    readonly snapshotsTaken: number;
    readonly snapshotsInstalled: number;
    readonly elections: number;
  };
  readonly logBytes: number;
  /** Progress of long-running work. */
  readonly work: readonly WorkProgress[];
  readonly followers: readonly {
    readonly id: NodeId;
    readonly match: LogIndex;
    /** Replication state: 'probe', 'pipeline', 'snapshot', or 'silent' (a spare, or quiet for an election timeout). */
    readonly state: string;
    readonly lag: number;
  }[];
  /** The node's software and host; undefined = unknown. */
  readonly profile?: ProfileReport | undefined;
}
