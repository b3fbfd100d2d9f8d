import type { NodeStatusReport } from '../client/index.ts';
import type { StatusReply } from './status-reply.ts';

/**
 * Returns a warning if the servers that a member was told to join belong to another cluster, else undefined. This
 * happens if one cluster was founded while no node of the other answered. Clients that know both clusters may then get
 * the data of either.
 */
export function splitBrainWarning(
  { id, members }: Pick<NodeStatusReport, 'id' | 'members'>,
  answers: ReadonlyMap<string, StatusReply>,
): string | undefined {
  const foreign = [...answers].filter(([, answer]) => {
    const theirs = answer.kind === 'state' ? answer.state.members : [];
    return theirs.length > 0 && theirs.every((member) => member.id !== id);
  });
  if (foreign.length === 0) return undefined;
  const found = foreign.map(([address]) => address).join(', ');
  return (
    `there are two clusters: this node belongs to a cluster of size ${members.length}, but a different cluster answers at ${found}. If that is intended, remove those addresses from ` +
    'the --peers or --join of this node. Otherwise find out which cluster has your data. Stop the nodes of the other cluster, rename their data directories ' +
    '(keep them, since they hold everything that was written to that cluster), and start those nodes again without --start bootstrap'
  );
}
