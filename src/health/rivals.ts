import type { NodeStatusReport } from '../client/index.ts';
import type { Answer } from './answer.ts';

/**
 * Returns a warning if the servers that a member was told to join belong to another cluster, else undefined. This
 * happens if one cluster was founded while no node of the other answered. Clients that know both clusters may then get
 * the data of either.
 */
export function rivalryOf(
  { id, members }: Pick<NodeStatusReport, 'id' | 'members'>,
  answers: ReadonlyMap<string, Answer>,
): string | undefined {
  const rivals = [...answers].filter(([, answer]) => {
    const theirs = answer.kind === 'state' ? answer.state.members : [];
    return theirs.length > 0 && theirs.every((member) => member.id !== id);
  });
  if (rivals.length === 0) return undefined;
  const found = rivals.map(([address]) => address).join(', ');
  return (
    `there are two clusters: this node is in one of ${members.length}, and ${found} in another. If that is intended, remove those addresses from ` +
    'the --peers or --join of this node. Otherwise find out which cluster has your data. Stop the nodes of the other one, rename their directories, ' +
    'which hold everything that was written to it, and start them again without --start bootstrap'
  );
}
