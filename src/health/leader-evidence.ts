import type { StatusReport } from '../client/index.ts';
import { nodeReadiness } from './node-readiness.ts';
import { type ClusterReplies, leaderOf, statusReportsOf } from './status-reply.ts';

/**
 * Says which node reports a working leader, as in "n2:9001 is in contact with the leader n1:9001"; undefined = none
 * does. While one does, the silence of other members shows only what this host cannot reach.
 */
export function leaderEvidence(replies: ClusterReplies): string | undefined {
  const states = statusReportsOf(replies.answers.values());
  const leader = leaderOf(replies);
  if (leader?.state !== undefined) return `${leader.state.address} reports that it is the leader`;
  const witness = states.find((state) => isInContact(state, states));
  if (witness !== undefined) {
    const named = witness.leader === undefined ? '' : ` ${witness.leader.address}`;
    return `${witness.address} reports that it is in contact with the leader${named}`;
  }
  return leader && 'a C dqlite node reports a leader';
}

function isInContact(state: StatusReport, states: readonly StatusReport[]): boolean {
  const { memberRole, leader, health } = state;
  // No node that answers says that it leads, and the word of the named node itself counts more.
  if (states.some(({ id }) => id === leader?.id)) return false;
  // A voter forgets its leader after an election timeout. Other nodes go on naming one that is long gone.
  if (memberRole === 'voter') return leader !== undefined;
  if (health === undefined) return false;
  if (memberRole === 'spare') return nodeReadiness({ ...state, health }).state === 'serving';
  return leader !== undefined && (health.roundTripAgeMs ?? Infinity) < health.limitMs;
}
