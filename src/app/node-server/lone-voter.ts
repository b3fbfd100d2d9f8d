import { type Clock, waitAtMost, withResolvers } from '../../common/base/index.ts';
import type { Node } from '../../core/node/index.ts';

/** Maximum wait for a sole voter to become leader, in ms. One that has lost data may need to ask others first. */
const WAIT_MS = 2_000;

/**
 * If this node is the only voter, waits until it is leader, which takes a moment after the start. A lone C dqlite node
 * is leader before it listens, so dqlite clients do not expect "not leader" from such a node.
 */
export async function untilLoneVoterLeads(node: Node, clock: Clock): Promise<void> {
  const { members, id } = node.status();
  const voters = members.filter(({ role }) => role === 'voter');
  if (voters.length !== 1 || voters[0].id !== id || node.isLeader()) return;
  const { promise, resolve } = withResolvers<void>();
  const stopListening = node.on((event) => {
    if (event.kind === 'stopped' || (event.kind === 'role' && event.role === 'leader')) resolve();
  });
  await waitAtMost(clock, WAIT_MS, promise);
  stopListening();
}
