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
  const connected = new Set(states.filter(({ id }) => voters.some((voter) => voter.id === id)));
  const problems = new Map<MemberHealth['id'], string>();
  for (const state of connected) {
    const lost = [...connected]
      .filter((other) => state.unreachableVoters?.includes(other.id))
      .map(({ address }) => address);
    if (lost.length === 0) continue;
    connected.delete(state);
    problems.set(
      state.id,
      `cannot reach ${lost.join(' and ')}, which it may need to elect a new leader: check the network and the firewalls between them`,
    );
  }
  return {
    members: members.map((each) => ({ ...each, problem: problems.get(each.id) ?? each.problem })),
    separated: problems.size,
  };
}
