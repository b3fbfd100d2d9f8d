import type { StatusReport } from '../client/index.ts';
import { type Member, sameAddress, shellCommand } from '../common/base/index.ts';
import { conditionOf } from '../common/cluster/index.ts';
import { assessCluster } from './health.ts';
import { rejoinAdvice, tlsRefusalAdvice } from './replication-problem.ts';
import { type ClusterReplies, leaderOf } from './status-reply.ts';

/** What a node without leader contact has found out by asking the other nodes. */
export interface LeaderlessDiagnosis {
  /** Whether this node is a spare, which needs no contact with the leader; undefined if no leader was found. */
  readonly isSpare: boolean | undefined;
  /** Whether the node is cut off because its certificate differs from the others', which waiting will not fix. */
  readonly isCertain: boolean;
  /** Why the node cannot serve clients, and what to do; undefined = nothing to report. */
  readonly why: string | undefined;
}

const NO_PROBLEM: LeaderlessDiagnosis = { isSpare: undefined, isCertain: false, why: undefined };

const NO_LEADER = 'there is no leader, so queries have to wait: ';

/** Diagnoses a node without leader contact. `own` is its status; `asked` has the answers of the other nodes. */
export function diagnoseLeaderless(own: StatusReport, asked: ClusterReplies): LeaderlessDiagnosis {
  const isNew = own.members.length === 0;
  const others = [...asked.answers].filter(([address]) => !sameAddress(address, own.address));
  const refused = others.flatMap(([, answer]) => (answer.kind === 'refused' ? answer : []));
  if (refused.length > 0 && others.every(([, { kind }]) => kind === 'refused' || kind === 'none')) {
    const why = tlsRefusalAdvice(
      refused[0],
      true,
      'has a different TLS certificate from the other nodes',
    );
    return { ...NO_PROBLEM, isCertain: true, why: `this node ${why}` };
  }
  // The bootstrap logs what a held node is waiting for.
  if (own.bootstrap?.held !== undefined) return NO_PROBLEM;
  const listed = listedMembers(own, asked);
  if (listed === undefined)
    return isNew ? NO_PROBLEM : { ...NO_PROBLEM, why: `${NO_LEADER}${whyNoLeader(own, asked)}` };
  const isSpare = listed.some(({ id, role }) => id === own.id && role === 'spare');
  const seen = leaderOf(asked)?.state?.followers.find(({ id }) => id === own.id)?.health;
  const isCatchingUp = seen !== undefined && conditionOf({ health: seen }) === 'behind';
  if (isSpare || isNew || isCatchingUp) return { ...NO_PROBLEM, isSpare };
  return {
    ...NO_PROBLEM,
    isSpare,
    why: `this node cannot serve clients: ${whyNotReached(own, listed, asked)}`,
  };
}

/** Returns the members according to the leader that other nodes report; undefined if they report none. */
function listedMembers(
  own: StatusReport,
  { members, answers }: ClusterReplies,
): readonly Member[] | undefined {
  // Ignore answers from this node and from nodes that name it as leader: they may not know yet that it was deposed.
  const others = [...answers].filter(
    ([, answer]) =>
      answer.kind !== 'state' || ![answer.state.id, answer.state.leader?.id].includes(own.id),
  );
  const leader = leaderOf({ members, answers: new Map(others) });
  return leader && (leader.state?.members ?? members);
}

function whyNoLeader(own: StatusReport, { members, answers }: ClusterReplies): string {
  const { summary, members: assessed } = assessCluster({
    members: members.length > 0 ? members : own.members,
    answers: new Map([...answers, [own.address, { kind: 'state', state: own }]]),
  });
  const missing = assessed.filter(({ role, stores }) => role === 'voter' && !stores);
  return [summary, ...missing.map(({ address, problem }) => `${address} ${problem}`)].join('; ');
}

/** Explains why the cluster has a leader that does not contact this node. */
function whyNotReached(
  { id, address: own, members }: StatusReport,
  listed: readonly Member[],
  { answers }: ClusterReplies,
): string {
  const others = listed.filter((member) => member.id !== id).map(({ address }) => address);
  const rejoin = rejoinAdvice(others);
  const me = listed.find((member) => member.id === id);
  if (me !== undefined) {
    const text = 'the cluster has a leader, but the leader cannot reach this node';
    if (sameAddress(me.address, own)) return text;
    const there = answers.get(me.address);
    if (there?.kind === 'state' && there.state.id === id) {
      return `${text}, because this node was started on a copy of the data directory of the member at ${me.address}. Stop this node, ${rejoin}`;
    }
    return (
      `${text}, because it expects the node at ${me.address}, not at ${own}. Restart the node at its old address. Or, to move the node, stop it, ` +
      `remove it from the cluster (${shellCommand`quorate cluster remove ${String(id)} -s ${others.join()}`}), ${rejoin}`
    );
  }
  const isSame = listed.some(({ id: one, address }) =>
    members.some((member) => member.id === one && member.address === address),
  );
  if (!isSame) return `a different cluster answers at ${others.join(', ')}`;
  return `it was removed from its cluster. To add it again, stop it, ${rejoin}`;
}
