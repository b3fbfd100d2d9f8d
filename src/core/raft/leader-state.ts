import type { LogIndex, NodeId } from '../../common/base/index.ts';
import type { MembershipChange } from './contract.ts';
import type { Progress } from './progress.ts';
import type { Subscriber } from './subscriber.ts';

/** State that a node has only while it leads. */
export class Leadership {
  readonly progress = new Map<NodeId, Progress>();
  /** The replicas among `progress`. They are in no configuration, so no leader of any release can count them. */
  readonly subscribers = new Map<NodeId, Subscriber>();
  /** Nodes that receive the log: voters, stand-bys, a spare that is being promoted, and replicas. */
  followers: readonly Progress[] = [];
  /** Index of this leader's first entry. Older entries are committed only together with it (thesis §3.6.2). */
  readonly firstIndex: LogIndex;
  /** When this node was elected, or last resumed from a process pause. Followers' silence counts only from then. */
  silenceCountsFrom: number;
  /** When this node last checked that it still reaches a majority, and when it does so again. */
  checkedAt: number;
  checkAt: number;
  /** Deadline for sending a new commit index to idle followers. Infinity = no separate message is needed for it. */
  noticeAt = Number.POSITIVE_INFINITY;
  readonly reads = new PendingReads();
  /** The leader lease: no other node can lead before `until`, as long as the configuration stays the same. */
  lease: { readonly until: number; readonly configurationIndex: LogIndex } | undefined;
  /** The caller's id for the membership change that is in the log but not committed yet. */
  changeTag: number | undefined;
  promotion: Promotion | undefined;
  /** Nodes that a TimeoutNow may still reach, with the log index it names. No lease is valid while any exist (M7). */
  readonly timeoutNow = new Map<NodeId, LogIndex>();

  constructor(firstIndex: LogIndex, now: number, backedOffTimeoutMs: number) {
    this.firstIndex = firstIndex;
    this.silenceCountsFrom = now;
    this.checkedAt = now;
    this.checkAt = now + backedOffTimeoutMs;
  }
}

/** Lets the leader lease last until `until`, unless it already lasts longer under that configuration. */
export function extendLease(
  leadership: Leadership,
  until: number,
  configurationIndex: LogIndex,
): void {
  const { lease } = leadership;
  if (lease?.configurationIndex === configurationIndex && lease.until >= until) return;
  leadership.lease = { until, configurationIndex };
}

/** A read round: asks the voters whether this node still leads. It serves all reads waiting when it was sent. */
export interface ReadRound {
  readonly number: number;
  /** The commit index when this leadership check began. The reads that wait for the check must see at least this. */
  readonly index: LogIndex;
  /** Last log index when this leadership check was sent. Acknowledging a later entry also counts as an answer. */
  readonly lastIndex: LogIndex;
  readonly begunAt: number;
  readonly configurationIndex: LogIndex;
  readonly tags: readonly number[];
}

/** Reads that wait for a proof that this node still leads (M6). */
export class PendingReads {
  waiting: number[] = [];
  readonly inFlight: ReadRound[] = [];
  /** When a leadership check was last sent. Starts at −∞, so that a new leader sends its first check at once. */
  sentAt = Number.NEGATIVE_INFINITY;
  /** Number and time of the last leadership check that went to all voters. Most checks go to just a quorum. */
  sentToAll = 0;
  sentToAllAt = Number.NEGATIVE_INFINITY;
  /** The quorum of voters that answered the last full leadership check first. The next checks go only to them. */
  fastestQuorum: ReadonlySet<NodeId> = new Set();
}

/** A member that is catching up with the log before it becomes a voter (thesis §4.2.1). */
export interface Promotion {
  readonly id: NodeId;
  readonly tag: number;
  readonly change: MembershipChange;
  round: number;
  roundTarget: LogIndex;
  roundStartedAt: number;
  readonly since: number;
}
