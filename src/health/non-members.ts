import type { StatusReport } from '../client/index.ts';
import { sameAddress } from '../common/base/index.ts';
import {
  type HealthContext,
  rejoinAdvice,
  STARTING,
  tlsRefusalAdvice,
} from './replication-problem.ts';
import { type ClusterReplies, isFromMember, type StatusReply } from './status-reply.ts';

/** Returns the answers that are no member's, by address. A member's may have come through a forwarded port. */
export function nonMemberAnswers({
  members,
  answers,
}: ClusterReplies): readonly (readonly [string, StatusReply])[] {
  return [...answers].filter(
    ([dialled, answer]) =>
      !members.some((member) => member.address === dialled || isFromMember(answer, member)),
  );
}

/**
 * Describes what answers at an address that no member has. That address may be a forwarded port of a healthy member, so
 * there is no advice about a data directory unless the node has told its id.
 */
export function nonMemberProblem(answer: StatusReply, context: HealthContext): string {
  switch (answer.kind) {
    case 'starting':
      return STARTING;
    case 'refused':
      return tlsRefusalAdvice(answer, context.terms, false);
    case 'none': {
      if (answer.fault !== undefined) return tlsRefusalAdvice(answer, context.terms, false);
      const silent = `does not answer (${answer.reason})`;
      if (context.members.length === 0) return silent;
      return `${silent}, and no member has this address. If a node should run there, start it and read its log. Otherwise check the address, or leave it out`;
    }
    case 'c':
      return 'runs C dqlite, which does not report its id, and no known member has this address';
    case 'state':
      return unlistedProblem(answer.state, context);
  }
}

/** Only a node that the leader itself no longer lists is told to rejoin. The list of any other node may be outdated. */
function unlistedProblem(state: StatusReport, context: HealthContext): string {
  const { members, leader, isLeaderConfirmed } = context;
  if (members.length === 0 && state.memberRole === 'spare') {
    return 'is a spare, which has no list of the members: ask a voter';
  }
  if (state.members.length === 0) {
    return 'is not a member of a cluster yet: its log output says what it is waiting for';
  }
  const listed = [...members, ...(leader?.state?.members ?? [])];
  const namesake = listed.find(({ id }) => id === state.id);
  if (namesake !== undefined && !sameAddress(namesake.address, state.address)) {
    return `has the id of the member at ${namesake.address}, but runs at ${state.address}: its log output says what to do`;
  }
  if (!state.members.some(({ id }) => listed.some((member) => member.id === id))) {
    return 'belongs to a different cluster';
  }
  if (namesake !== undefined || !isLeaderConfirmed) {
    return 'is missing from the newest list of members, but no leader confirms that it was removed: leave its data directory as it is';
  }
  return `is not a member of this cluster: to add it, ${rejoinAdvice(
    members.map(({ address }) => address),
    context.terms,
  )}`;
}
