import type { LogIndex, NodeId } from '../../common/base/index.ts';
import type { MembershipChange } from './contract.ts';
import type { Progress } from './progress.ts';

/** State that a node has only while it leads. */
export class Leadership {
  readonly progress = new Map<NodeId, Progress>();
  /** Members that receive the log: voters, stand-bys, and a spare that is being promoted. */
  followers: readonly Progress[] = [];
  /** Index of this leader's first entry. Older entries are committed only together with it (thesis §3.6.2). */
  readonly firstIndex: LogIndex;
  /** Time since which this leader could have received answers: its election, or the end of a process pause. */
  listensSince: number;
  /** When this node last checked that it still reaches a majority, and when it does so again. */
  checkedAt: number;
  checkAt: number;
  /** Deadline for sending the commit index to idle followers. Infinity if they have it, or get it with entries. */
  noticeAt = Number.POSITIVE_INFINITY;
  readonly reads = new ReadRounds();
  /** The leader lease: no other node can lead before `until`, as long as the configuration stays the same. */
  lease: { readonly until: number; readonly configurationIndex: LogIndex } | undefined;
  /** The caller's id for the membership change that is in the log but not committed yet. */
  changeTag: number | undefined;
  promotion: Promotion | undefined;
  /** Targets of a TimeoutNow that may still arrive, with the last index that it names. They suspend the lease (M7). */
  readonly timeoutNow = new Map<NodeId, LogIndex>();

  constructor(firstIndex: LogIndex, now: number, patienceMs: number) {
    this.firstIndex = firstIndex;
    this.listensSince = now;
    this.checkedAt = now;
    this.checkAt = now + patienceMs;
  }
}

/** A read round: asks the voters whether this node still leads. It serves all reads waiting when it was sent. */
export interface Round {
  readonly number: number;
  /** The reads of this round must see this index or later. */
  readonly index: LogIndex;
  /** Last log index when the round was sent. A follower that acknowledges a later entry also confirms the round. */
  readonly lastIndex: LogIndex;
  readonly begunAt: number;
  readonly configurationIndex: LogIndex;
  readonly tags: readonly number[];
}

/** Reads that wait for a proof that this node still leads (M6). */
export class ReadRounds {
  waiting: number[] = [];
  askedAt = Number.NEGATIVE_INFINITY;
  readonly inFlight: Round[] = [];
  /** When a round was last sent. −∞ starts the first at once, so a new leader soon knows how fresh its data is. */
  sentAt = Number.NEGATIVE_INFINITY;
  /** Number and time of the newest round that was sent to every voter. */
  sentToAll = 0;
  sentToAllAt = Number.NEGATIVE_INFINITY;
  /** The voters that answered round `sentToAll` first. Together with the leader they are a quorum. */
  quick: ReadonlySet<NodeId> = new Set();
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
