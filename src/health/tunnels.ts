import { isLoopback, type Member, parseAddress } from '../common/base/index.ts';
import { knownMembers } from '../common/cluster/index.ts';
import type { StatusReply } from './status-reply.ts';

/** Returns the members that those nodes list which have answered at another port than their own. */
export function behindTunnels(answers: ReadonlyMap<string, StatusReply>): readonly Member[] {
  return [...answers].flatMap(([dialled, answer]) => {
    if (answer.kind !== 'state') return [];
    const { state } = answer;
    return parseAddress(dialled).port === parseAddress(state.address).port
      ? []
      : knownMembers(state);
  });
}

/**
 * A loopback address of a cluster behind a tunnel means that cluster's host. If a node of another cluster answers there
 * on the caller's host, such as a development node, that is no split brain, and says nothing about the member.
 */
export function withoutStranger(
  address: string,
  answer: StatusReply,
  tunnelled: readonly Member[],
): StatusReply {
  const isListed = tunnelled.some((member) => member.address === address);
  if (answer.kind !== 'state' || !isListed || !isLoopback(parseAddress(address).host))
    return answer;
  const ids = [answer.state, ...knownMembers(answer.state)].map(({ id }) => id);
  if (tunnelled.some(({ id }) => ids.includes(id))) return answer;
  return { kind: 'none', reason: 'on this host, another node has its address', isUnreached: true };
}
