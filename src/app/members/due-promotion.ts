import type { Cluster, StatusReport } from '../../client/index.ts';
import { codeOf, ignoreFailure, QuorateError } from '../../common/base/index.ts';
import { pendingRoleProblem, wantedRolesOf } from '../../health/index.ts';

/** A promotion takes about a second, unless the leader cannot reach the spare or has much data to send. */
const WAIT_MS = 10_000;
const CALL = { timeoutMs: 1_000 };

/** Whether the leader has made this node a voter or a stand-by, or has such a role vacant. */
export function hasRoleFor(leader: StatusReport, own: StatusReport): boolean {
  const listed = leader.members.find(({ id }) => id === own.id);
  if (listed === undefined) return false;
  if (listed.role !== 'spare') return true;
  return pendingRoleProblem(listed, leader.members, wantedRolesOf(leader, [own])) !== undefined;
}

/**
 * Whether to go on waiting because this node is a spare that the leader is about to promote. A member that handed over
 * its role restarts in that state, in which `db.local` reads old data.
 */
export async function isPromotionDue(
  cluster: Pick<Cluster, 'leader' | 'status'>,
  own: StatusReport,
  waitedMs: number,
): Promise<boolean> {
  if (own.memberRole !== 'spare' || waitedMs >= WAIT_MS) return false;
  const leader = await askLeader(cluster).catch(ignoreFailure);
  return leader === undefined || (leader !== 'dqlite' && hasRoleFor(leader, own));
}

/** Returns the leader's status, or 'dqlite' for a C dqlite leader, which has none. Rejects if no leader answers. */
export async function askLeader(
  cluster: Pick<Cluster, 'leader' | 'status'>,
): Promise<StatusReport | 'dqlite'> {
  try {
    const leader = await cluster.leader(CALL);
    if (leader === undefined) throw new QuorateError('NOT_LEADER', 'no leader is known');
    return await cluster.status(leader.address, CALL);
  } catch (error) {
    if (codeOf(error) === 'NOT_SUPPORTED') return 'dqlite';
    throw error;
  }
}
