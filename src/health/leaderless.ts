import type { StatusReport } from '../client/index.ts';
import {
  FLAG_TERMS,
  type Member,
  sameAddress,
  shellCommand,
  type Terms,
} from '../common/base/index.ts';
import { conditionOf } from '../common/cluster/index.ts';
import { assessCluster } from './health.ts';
import { leaderEvidence } from './leader-evidence.ts';
import { rejoinAdvice, tlsRefusalAdvice } from './replication-problem.ts';
import { type ClusterReplies, isFromMember, leaderOf, replyOf } from './status-reply.ts';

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
const CANNOT_SERVE = 'this node cannot serve clients: ';
const LEADER_UNREACHED = 'the cluster has a leader, but this node cannot reach it';

/** Diagnoses a node without leader contact. `own` is its status; `asked` has the answers of the other nodes. */
export function diagnoseLeaderless(
  own: StatusReport,
  asked: ClusterReplies,
  terms: Terms = FLAG_TERMS,
): LeaderlessDiagnosis {
  const isNew = own.members.length === 0;
  const others = [...asked.answers].filter(([address]) => !sameAddress(address, own.address));
  const refused = others.flatMap(([, answer]) => (answer.kind === 'refused' ? answer : []));
  if (refused.length > 0 && others.every(([, { kind }]) => kind === 'refused' || kind === 'none')) {
    const why = tlsRefusalAdvice(
      refused[0],
      terms,
      true,
      'has a different TLS certificate from the other nodes',
    );
    return { ...NO_PROBLEM, isCertain: true, why: `this node ${why}` };
  }
  // The bootstrap logs what a held node is waiting for.
  if (own.bootstrap?.held !== undefined) return NO_PROBLEM;
  const witnesses = withoutOwnView(own, asked);
  const leader = leaderOf(witnesses);
  if (leader === undefined)
    return isNew ? NO_PROBLEM : { ...NO_PROBLEM, why: whyNoLeader(own, asked, terms) };
  const listed = leader.state?.members ?? asked.members;
  const isSpare = listed.some(({ id, role }) => id === own.id && role === 'spare');
  const seen = leaderOf(asked)?.state?.followers.find(({ id }) => id === own.id)?.health;
  const isCatchingUp = seen !== undefined && conditionOf({ health: seen }) === 'behind';
  if (isSpare || isNew || isCatchingUp) return { ...NO_PROBLEM, isSpare };
  // A follower's list may be older than this node's membership, so only the leader's can show that it was removed.
  const isLeaderSilent = listed.some(
    (member) => member.id === leader.id && replyOf(member, asked.answers).kind === 'none',
  );
  const isListed = listed.some(({ id }) => id === own.id);
  const why =
    isLeaderSilent && !isListed ? LEADER_UNREACHED : whyNotReached(own, listed, asked, terms);
  return { ...NO_PROBLEM, isSpare, why: `${CANNOT_SERVE}${why}` };
}

/** Leaves out this node and the nodes that name it as leader: they may not know yet that it was deposed. */
function withoutOwnView(own: StatusReport, { members, answers }: ClusterReplies): ClusterReplies {
  const others = [...answers].filter(
    ([, answer]) =>
      answer.kind !== 'state' || ![answer.state.id, answer.state.leader?.id].includes(own.id),
  );
  return { members, answers: new Map(others) };
}

/** Explains the state of a node that has found no leader, and no voter that names one. */
function whyNoLeader(own: StatusReport, asked: ClusterReplies, terms: Terms): string {
  const evidence = leaderEvidence(withoutOwnView(own, asked));
  if (evidence !== undefined) return `${CANNOT_SERVE}it cannot reach the leader, but ${evidence}`;
  // A node that does not vote still names its last leader, which is no evidence of one.
  const health = own.health && { ...own.health, roundTripAgeMs: undefined };
  const state = { ...own, leader: undefined, health };
  const { summary, members: assessed } = assessCluster(
    {
      members: asked.members.length > 0 ? asked.members : own.members,
      answers: new Map([...asked.answers, [own.address, { kind: 'state', state }]]),
    },
    terms,
  );
  const missing = assessed.filter(({ role, stores }) => role === 'voter' && !stores);
  const problems = missing.map(({ address, problem }) => `${address} ${problem}`);
  return NO_LEADER + [summary, ...problems].join('; ');
}

/** Explains why the cluster has a leader that does not contact this node. */
function whyNotReached(
  { id, address: own, members }: StatusReport,
  listed: readonly Member[],
  { answers }: ClusterReplies,
  terms: Terms,
): string {
  const others = listed.filter((member) => member.id !== id).map(({ address }) => address);
  const rejoin = rejoinAdvice(others, terms);
  const me = listed.find((member) => member.id === id);
  if (me !== undefined) {
    const text = 'the cluster has a leader, but the leader cannot reach this node';
    if (sameAddress(me.address, own)) return text;
    const there = answers.get(me.address);
    if (there !== undefined && isFromMember(there, me)) {
      return `${text}, because this node was started on a copy of the data directory of the member at ${me.address}. Stop this node, and ${rejoin}`;
    }
    return (
      `${text}, because it expects the node at ${me.address}, not at ${own}. Restart the node at its old address. Or, to move the node, stop it, ` +
      `remove it from the cluster (${shellCommand`quorate cluster remove ${String(id)} -s ${others.join()}`}), and ${rejoin}`
    );
  }
  const isSame = listed.some(({ id: one, address }) =>
    members.some((member) => member.id === one && member.address === address),
  );
  if (!isSame) return `a different cluster answers at ${others.join(', ')}`;
  return `it was removed from its cluster. To add it again, stop it, ${rejoin}`;
}
