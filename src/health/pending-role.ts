import type { Member, Role } from '../common/base/index.ts';
import type { NodeProfile } from '../common/metrics/index.ts';

export type WantedRoles = NonNullable<NodeProfile['wantedRoles']>;

/**
 * Describes a role change that the leader has yet to make (see `adjustRoles`); undefined = none. Until then the cluster
 * has less redundancy than it is about to have, and stopping the next member may cost it the majority.
 */
export function pendingRoleProblem(
  { role }: Member,
  members: readonly Member[],
  wanted: WantedRoles | undefined,
): string | undefined {
  if (wanted === undefined) return undefined;
  const count = (each: Role): number => members.filter((member) => member.role === each).length;
  const wait = 'Wait before you stop another node';
  if (members.length >= 3 && role !== 'voter' && count('voter') < wanted.voters) {
    const who = count('voter') === 1 ? 'it and a second running member have' : 'it has';
    return `is not a voter yet: it will be promoted once ${who} copied all the data. ${wait}`;
  }
  if (role === 'spare' && (members.length < 3 || count('stand-by') < wanted.standbys)) {
    return `has no data yet: it is about to become a stand-by. ${wait}`;
  }
  if (members.length === 2 && count('voter') === 2) {
    return `is one of only two voters, so the cluster stops if either of them fails. Unless a third node joins, one of the two becomes a stand-by within seconds. ${wait}`;
  }
  return undefined;
}
