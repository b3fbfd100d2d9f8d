import type { Cluster } from '../../client/index.ts';
import type { Member } from '../../common/base/index.ts';
import { conditionOf, isStorageFault } from '../../common/cluster/index.ts';
import type { MemberState } from '../../core/node/index.ts';
import { askAll, leaderOf, memberFacts, replyOf, type StatusReply } from '../../health/index.ts';

/** A member that does not answer within this time counts as offline (roles-and-app.md §2). */
const PROBE_MS = 2_000;

/**
 * Asks all members for their status. `own` describes this member. A member whose address now belongs to another node
 * counts as offline. Never rejects.
 */
export async function probeMembers(
  cluster: Pick<Cluster, 'status' | 'describe'>,
  members: readonly Member[],
  own: Pick<MemberState, 'id' | 'failureDomain' | 'weight'>,
): Promise<readonly MemberState[]> {
  const isAlone = members.every(({ id }) => id === own.id);
  const answers = await askAll(cluster, isAlone ? [] : members.map(({ address }) => address));
  return Promise.all(
    members.map(async (member) => {
      if (member.id === own.id) return { ...member, online: true, ...own };
      const listing = listingOf(member, members, answers);
      const seen =
        listing &&
        (await cluster.describe(listing.id, { timeoutMs: PROBE_MS }).catch(() => undefined));
      const { failureDomain = 0, weight = 0 } = seen ?? {};
      const online = seen !== undefined;
      const isUnhealthy = online && !isHealthy(member, members, answers);
      return {
        ...member,
        online,
        isUnhealthy,
        failureDomain: BigInt(failureDomain),
        weight: BigInt(weight),
      };
    }),
  );
}

function isHealthy(
  member: Member,
  members: readonly Member[],
  answers: ReadonlyMap<string, StatusReply>,
): boolean {
  const reply = replyOf(member, answers);
  const seen = leaderOf({ members, answers })?.state?.followers.find(({ id }) => id === member.id);
  const condition = conditionOf(
    memberFacts(reply.kind === 'state' ? reply.state : undefined, seen),
  );
  // A spare gets no log, so it can only be judged by its disk.
  return member.role === 'spare' ? !isStorageFault(condition) : condition === 'healthy';
}

/** Finds where `member` really answers, and returns the member list's entry for that address (normally its own). */
function listingOf(
  member: Member,
  members: readonly Member[],
  answers: ReadonlyMap<string, StatusReply>,
): Member | undefined {
  // A node running C dqlite does not report its id, so assume that it is the member listed at that address.
  if (answers.get(member.address)?.kind === 'c') return member;
  return members.find(({ address }) => {
    const answer = answers.get(address);
    return answer?.kind === 'state' && answer.state.id === member.id;
  });
}
