import { type Clock, withResolvers } from '../../common/base/index.ts';
import type { Node } from '../../core/node/index.ts';

/** Upper bound in ms. A voter that has lost something from its disk may have to ask others first. */
const PATIENCE_MS = 2_000;

/**
 * Waits until an only voter leads, which takes a moment after its start. C nodes lead alone before they listen, so
 * clients of dqlite's protocol do not expect "not leader" from such a node.
 */
export async function untilLoneVoterLeads(node: Node, clock: Clock): Promise<void> {
  const { members, id } = node.status();
  const voters = members.filter(({ role }) => role === 'voter');
  if (voters.length !== 1 || voters[0].id !== id || node.isLeader()) return;
  const { promise, resolve } = withResolvers<void>();
  const late = clock.after(PATIENCE_MS, resolve);
  const stopListening = node.on((event) => {
    if (event.kind === 'stopped' || (event.kind === 'role' && event.role === 'leader')) resolve();
  });
  await promise;
  late.cancel();
  stopListening();
}
