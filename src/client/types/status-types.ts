import type { HealthEvidence, LogIndex, NodeId } from '../../common/base/public.ts';
import type { CommonNodeStatus } from '../../common/metrics/public.ts';

/** Progress of a follower, as its leader sees it. */
export interface FollowerReport {
  readonly id: NodeId;
  /** The follower is known to have the log up to this index. */
  readonly match: LogIndex;
  /** Raft replication mode: 'probe', 'pipeline' or 'snapshot', or 'silent' if the follower does not answer. */
  readonly state: string;
  /** Number of entries that the follower lacks. */
  readonly lag: number;
  /** The leader's evidence that the follower makes progress. */
  readonly health?: HealthEvidence | undefined;
}

/** State of one node, as `cluster.status(address)` reports it over the network. */
export interface NodeStatusReport extends CommonNodeStatus {
  /** Recent evidence that the node makes progress. */
  readonly health?: HealthEvidence | undefined;
  /** Event counters since the node started, by name: syncs, entriesWritten, transactionsProposed, readRounds, … */
  readonly counters: Readonly<Record<string, number>>;
  /** The followers of a leader; empty on other nodes. */
  readonly followers: readonly FollowerReport[];
}
