import { type NodeId, pause } from '../../../common/base/index.ts';
import type { WhoRequest } from '../../../common/wire/index.ts';
import type { NodeContext } from '../context.ts';
import { probePeer, probeTarget } from './probe.ts';

/** A member counts as silent after this many election timeouts, but never sooner than `SILENT_MS_MIN`. */
const SILENT_TIMEOUTS = 1.5;
const SILENT_MS_MIN = 1_000;
/** Time is counted in steps of this length, so that a pause of this node does not count as the member's silence. */
const STEP_MS = 100;
/** A member that has answered no heartbeat for this long is asked directly. A spare, for one, gets no heartbeats. */
const ASK_MS = 3 * STEP_MS;

interface ListeningNode extends NodeContext {
  readonly oldCopyCheck: { readonly question: WhoRequest };
  readonly subscribers: {
    offersOf(id: NodeId): { readonly offeredAt: number; closeUnused(): void } | undefined;
  };
}

/** Called on the leader: waits for a sign of life from a member or replica, and returns true if none comes in time. */
export async function staysSilent(node: ListeningNode, id: NodeId): Promise<boolean> {
  const { clock } = node.options;
  const since = clock.now();
  const limitMs = Math.max(SILENT_MS_MIN, SILENT_TIMEOUTS * node.timers.electionTimeoutMs);
  let hasAnswered = false;
  const ask = async (address: string): Promise<void> => {
    const answer = await probePeer(probeTarget(node, address), node.oldCopyCheck.question);
    hasAnswered = answer.kind === 'quorate' && answer.id === id;
  };
  for (let waitedMs = STEP_MS; ; waitedMs += STEP_MS) {
    await pause(clock, STEP_MS);
    const subscriber = node.raft.subscriber(id);
    const member = subscriber ?? node.members.find((each) => each.id === id);
    if (member === undefined || !node.isLeader) return false;
    const heardAt = (subscriber ?? node.raft.followers.find((each) => each.id === id))?.heardAt;
    if (hasAnswered || (heardAt !== undefined && heardAt >= since)) return false;
    const offers = node.subscribers.offersOf(id);
    if (offers !== undefined && offers.offeredAt >= since) return false;
    if (waitedMs >= limitMs) return true;
    if (waitedMs !== ASK_MS) continue;
    // A replica cannot be dialled, but shows that it is alive by offering another connection.
    if (offers === undefined) void ask(member.address);
    else offers.closeUnused();
  }
}
