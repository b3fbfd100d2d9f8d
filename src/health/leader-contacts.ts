import type { Cluster, FollowerReport, StatusReport } from '../client/index.ts';
import type { Clock, NodeId } from '../common/base/index.ts';
import { askNode } from './ask.ts';
import { type ClusterReplies, leaderOf, replyOf } from './status-reply.ts';

/** Pause before each question to the leader: a little more than its default heartbeat interval. */
const PAUSE_MS = 200;
/** How long the leader gets to hear from a member. With the default timers, it calls one silent well before. */
const WAIT_MS = 2_000;

/**
 * Adds what the leader knows of the members that this host cannot reach. Its first status is no evidence, since for an
 * election timeout it reports a killed member as healthy. So it is asked again, until it has either heard from each of
 * them after this call began, or calls them silent. Asks nothing if all members have answered. Never rejects.
 */
export async function withLeaderContacts(
  cluster: Pick<Cluster, 'status'>,
  replies: ClusterReplies,
  clock: Clock,
): Promise<ClusterReplies> {
  const leader = leaderOf(replies)?.state;
  const route = [...replies.answers].find(
    ([, answer]) => answer.kind === 'state' && answer.state === leader,
  );
  if (leader === undefined || route === undefined) return replies;
  const [dialled] = route;
  const beganAt = clock.now();
  const heardByLeader: FollowerReport[] = [];
  let awaited = contactsOf(leader, unreachedMembers(replies));
  while (awaited.length > 0 && clock.now() - beganAt < WAIT_MS) {
    await new Promise<void>((resolve) => clock.after(PAUSE_MS, resolve));
    // The leader measures the age later than this, so a smaller age is that of a contact after `beganAt`.
    const waitedMs = clock.now() - beganAt;
    const answer = await askNode(cluster, dialled);
    if (answer.kind !== 'state' || answer.state.id !== leader.id) break;
    const ids = awaited.map(({ id }) => id);
    const contacts = contactsOf(answer.state, ids);
    const isNew = ({ health }: FollowerReport): boolean =>
      (health?.roundTripAgeMs ?? Infinity) < waitedMs;
    heardByLeader.push(...contacts.filter(isNew));
    awaited = contacts.filter((contact) => !isNew(contact));
  }
  return { ...replies, heardByLeader };
}

function unreachedMembers({ members, answers }: ClusterReplies): readonly NodeId[] {
  return members.flatMap((member) => {
    const reply = replyOf(member, answers);
    return reply.kind === 'none' && reply.isUnreached === true ? member.id : [];
  });
}

/** Returns the leader's reports of those of `ids` that answer it. */
function contactsOf(
  { followers }: StatusReport,
  ids: readonly NodeId[],
): readonly FollowerReport[] {
  return followers.filter(
    ({ id, state, health }) => ids.includes(id) && state !== 'silent' && health !== undefined,
  );
}
