import type { StatusReport } from '../client/index.ts';
import type { MemberHealth } from './availability.ts';

/**
 * Marks the healthy voters that cannot reach another healthy voter. They count for writes, but may be of no use in an
 * election. Only one end of a broken link is marked, so the unmarked voters all reach each other.
 */
export function withBrokenLinks(
  members: readonly MemberHealth[],
  states: readonly StatusReport[],
): { readonly members: readonly MemberHealth[]; readonly separated: number } {
  const voters = members.filter(({ role, stores }) => role === 'voter' && stores);
  const connected = new Set(voters);
  const problems = new Map<MemberHealth['id'], string>();
  for (const voter of connected) {
    const unreachable = states.find(({ id }) => id === voter.id)?.unreachableVoters ?? [];
    const lost = [...connected]
      .filter((other) => unreachable.some((id) => id === other.id))
      .map(({ address }) => address);
    if (lost.length === 0) continue;
    connected.delete(voter);
    problems.set(
      voter.id,
      `cannot reach ${lost.join(' and ')}, which it may need to elect a new leader: check the network and the firewalls between them`,
    );
  }
  return {
    members: members.map((each) => ({ ...each, problem: problems.get(each.id) ?? each.problem })),
    separated: problems.size,
  };
}
