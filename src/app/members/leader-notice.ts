import {
  type Clock,
  type NodeId,
  type Notice,
  sameAddress,
  type Terms,
} from '../../common/base/index.ts';
import type { Node, NodeStatus } from '../../core/node/index.ts';
import {
  assessCluster,
  type ClusterReplies,
  diagnoseLeaderless,
  foreignAddresses,
  leaderOf,
  type MemberReply,
  replyOf,
  type StatusReply,
  splitBrainWarning,
} from '../../health/index.ts';
import { hasRoleFor } from './due-promotion.ts';

/** The lack of a leader is logged only after this long, so that an ordinary election causes no warning. */
const WARN_AFTER_MS = 5_000;
/** Interval at which a spare that has no leader contact asks the cluster whether it is still a spare. */
const SPARE_MS = 4_000;
/** For how long the leader's answer to a spare counts as new. */
const RECENT_MS = 1_000;
/** Interval for asking the non-members in the option `join` whether they have formed a separate cluster. */
const SPLIT_BRAIN_CHECK_MS = 5_000;

export interface LeaderNoticeOptions {
  /**
   * Servers that this node was told to join. A node without a log, such as one that has always been a spare, looks for
   * its cluster there.
   */
  readonly servers: readonly string[];
  readonly clock: Pick<Clock, 'now'>;
  readonly notice: Notice;
  readonly terms?: Terms | undefined;
  ask(addresses: readonly string[]): Promise<ReadonlyMap<string, StatusReply>>;
  /** Asks the nodes at these addresses for their status, and then all members that those nodes list. */
  askMembers(addresses: readonly string[]): Promise<ClusterReplies>;
  /** Is told what a spare finds out. A spare has to ask for its role, because leaders send nothing to spares. */
  readonly node: Pick<
    Node,
    'listedAsSpare' | 'spareMissed' | 'spareReachedLeader' | 'spareLostLeader' | 'updateReport'
  >;
  /** Records where a different cluster answers, so that `quorate status` asks there too. */
  otherClusters(addresses: readonly string[] | undefined): void;
}

/**
 * Logs why this node has no leader, since queries then just time out without a reason. While it has a leader, this
 * class instead warns if servers in the option `join` have formed a separate cluster.
 */
export class LeaderNotice {
  readonly #options: LeaderNoticeOptions;
  #leaderlessSince: number | undefined;
  /** The leader that this node, as a spare, has last reached. */
  #reachedLeader: NodeId | undefined;
  #askAgainAt = Number.NEGATIVE_INFINITY;

  constructor(options: LeaderNoticeOptions) {
    this.#options = options;
  }

  /** Call this about once a second. `heardMs` is the time since the last message from the leader. */
  async check(status: NodeStatus, heardMs: number): Promise<void> {
    const { clock, notice, node } = this.#options;
    const { leader, memberRole } = status;
    // A non-voter starts no elections, so its `leader` stays set when the leader dies. Use a timeout to detect that.
    const isLeaderless =
      leader === undefined || (memberRole !== 'voter' && heardMs > WARN_AFTER_MS);
    const now = clock.now();
    const wasLeaderless = this.#leaderlessSince !== undefined;
    if (isLeaderless !== wasLeaderless) this.#askAgainAt = now;
    this.#leaderlessSince = isLeaderless ? (this.#leaderlessSince ?? now) : undefined;
    if (wasLeaderless && !isLeaderless) {
      node.listedAsSpare(undefined);
      node.updateReport({ membersAtLeader: undefined });
      notice.resolved('this node is in contact with a leader again, and can serve clients');
    }
    if (now < this.#askAgainAt) return;
    if (this.#leaderlessSince === undefined) await this.#checkSplitBrain(status, now);
    else await this.#explain(status, now, this.#leaderlessSince);
  }

  async #explain(status: NodeStatus, now: number, since: number): Promise<void> {
    const { notice, servers, askMembers, node, terms } = this.#options;
    const { id, members } = status;
    const voters = members.filter((member) => member.role === 'voter' && member.id !== id);
    const others = members.length === 0 ? servers : voters.map(({ address }) => address);
    if (others.length === 0) return;
    const asked = await askMembers(others);
    const { isSpare, isCertain, why } = diagnoseLeaderless(status, asked, terms);
    const canRead = isSpare === true && assessCluster(asked).reads;
    const isEarly = now - since < WARN_AFTER_MS;
    const leader = leaderOf(asked);
    // A C leader reports no index, but the next entry that reaches this node is due to a promotion.
    const index = leader?.state?.commit ?? status.commit + 1;
    // A vacant role counts only at first, since the leader may be unable to reach this node.
    const isPromotionDue =
      isEarly && leader?.state !== undefined && hasRoleFor(leader.state, status);
    if (isSpare !== undefined) node.listedAsSpare(isSpare ? index : undefined, isPromotionDue);
    // With this list, a client that reaches only the spare finds the leader.
    if (isSpare !== undefined)
      node.updateReport({ membersAtLeader: isSpare ? asked.members : undefined });
    // The leader's status is enough, since a spare that misses several voters may see no majority.
    if (isSpare && (canRead || leader?.state !== undefined))
      node.spareMissed(missedFollowers(asked));
    if (canRead) {
      this.#reachedLeader = leader?.id;
      if (await this.#isStillReached(leader?.state?.address, now)) node.spareReachedLeader();
    } else if (
      leader !== undefined &&
      leader.state === undefined &&
      leader.id !== this.#reachedLeader
    ) {
      // The last contact outlasts an election, but says nothing about the link to the winner.
      node.spareLostLeader();
    }
    if (canRead) this.#askAgainAt = now + SPARE_MS;
    else if (isEarly && !isSpare) this.#askAgainAt = since + WARN_AFTER_MS;
    if (why !== undefined && (isCertain || !isEarly)) notice.log(why);
  }

  /** After a wait for silent members, the leader's answer is too old to count as a contact now, so it is asked again. */
  async #isStillReached(address: string | undefined, askedAt: number): Promise<boolean> {
    const { clock, ask } = this.#options;
    if (address === undefined || clock.now() - askedAt < RECENT_MS) return true;
    return (await ask([address])).get(address)?.kind === 'state';
  }

  async #checkSplitBrain(status: NodeStatus, now: number): Promise<void> {
    const { notice, servers, ask, otherClusters, terms } = this.#options;
    const { id, members } = status;
    const isMember = members.some((member) => member.id === id);
    const others = servers.filter((server) =>
      members.every(({ address }) => !sameAddress(address, server)),
    );
    if (!isMember || others.length === 0) return otherClusters(undefined);
    this.#askAgainAt = now + SPLIT_BRAIN_CHECK_MS;
    const foreign = foreignAddresses(id, await ask(others));
    otherClusters(foreign.length === 0 ? undefined : foreign);
    if (foreign.length > 0) notice.log(splitBrainWarning(members.length, foreign, terms));
  }
}

/** Returns the members that answer the leader, but have not answered this node at their own address. */
function missedFollowers(asked: ClusterReplies): NodeId[] {
  const followers = leaderOf(asked)?.state?.followers ?? [];
  return asked.members
    .filter((member) => isMissed(replyOf(member, asked.answers)))
    .map(({ id }) => id)
    .filter((id) => followers.some((each) => each.id === id && each.state !== 'silent'));
}

function isMissed(reply: MemberReply): boolean {
  if (reply.kind === 'state') return reply.state.reachedThrough !== undefined;
  return reply.kind === 'none' || reply.kind === 'refused';
}
