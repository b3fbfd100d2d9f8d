// The types of this folder that the package exports.
import type { HealthEvidence, LogIndex, NodeId } from '../../common/base/public.ts';
import type { CommonNodeStatus } from '../../common/metrics/public.ts';

export type { LeaderHint, ProgramReport, RelayCounts } from '../../common/metrics/public.ts';

/** State of the node in this process, from `node.status()`. */
export interface NodeStatus extends CommonNodeStatus {
  /**
   * The last entry that did not fit this node's data, or that of a follower. No earlier backup can be rolled forward beyond it.
   * @internal
   */
  readonly mismatchIndex?: number | undefined;
  /**
   * After a conversion to log format 1: no entry after this one has format 2, which C dqlite cannot apply.
   * @internal
   */
  readonly convertedIndex?: number | undefined;
  /** Recent evidence that this node makes progress, from which its health is judged. */
  readonly health: HealthEvidence;
  /** @internal The capability bits of each other member whose software this node knows, by id. C dqlite has none. */
  readonly memberAbilities?: Readonly<Record<string, number>> | undefined;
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
}
