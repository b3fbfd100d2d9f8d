import { FLAG_TERMS, type Member, QuorateError, sameAddress } from '../../../common/base/index.ts';
import { loadStarts } from '../../log/index.ts';
import type { NodePlatform } from '../options.ts';
import { probePeer } from './probe.ts';

/** Time limit in ms for checking whether a node still runs at this member's old address. Ample for a live node. */
const ASK_MS = 2_000;

/**
 * Checks a member that starts at an address other than its listed one, since its host may have been cloned. Both
 * clones would vote, and a majority that depends on one clone would be lost with it. Throws DIRECTORY_OF_ANOTHER_NODE
 * if the member still runs at its old address, and DISK_FAILED.
 */
export async function checkNotCloned(
  { disk, network, clock, terms = FLAG_TERMS }: NodePlatform,
  own: Pick<Member, 'id' | 'address'>,
  members: readonly Member[],
): Promise<void> {
  const listed = members.find(({ id }) => id === own.id);
  if (listed === undefined || sameAddress(listed.address, own.address)) return;
  const { id, address } = listed;
  const target = { network, clock, address, dialMs: ASK_MS, answerMs: ASK_MS };
  const answer = await probePeer(target, { id, address, start: undefined });
  if (answer.kind !== 'quorate' || answer.id !== id) return;
  // The old address may now belong to a node of another cluster with the same id (founders of C clusters all share one
  // id). That node is not a clone: its directory has another `birth`, the random id chosen at its first start.
  const start = await loadStarts(disk, id);
  const other = answer.who?.start;
  if (start !== undefined && other !== undefined && start.birth !== other.birth) return;
  throw new QuorateError(
    'DIRECTORY_OF_ANOTHER_NODE',
    `this data directory is a copy of the directory of member ${id}, which is running at ${address}. ` +
      `To add this host as a new member, start the node with an empty data directory and ${terms.setting('--join')}`,
  );
}
