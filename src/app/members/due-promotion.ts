import type { Cluster, StatusReport } from '../../client/index.ts';
import {
  codeOf,
  ignoreFailure,
  notReady,
  QuorateError,
  type Readiness,
  SERVING,
} from '../../common/base/index.ts';
import { pendingRoleProblem } from '../../health/index.ts';

/** A promotion takes about a second, unless the leader cannot reach the spare or has much data to send. */
const WAIT_MS = 10_000;
const CALL = { timeoutMs: 1_000 };

/** Whether the leader has made this node a voter or a stand-by, or has such a role vacant. */
export function hasRoleFor(leader: StatusReport, own: StatusReport): boolean {
  const listed = leader.members.find(({ id }) => id === own.id);
  if (listed === undefined) return false;
  if (listed.role !== 'spare') return true;
  return pendingRoleProblem(listed, leader.members, leader.profile?.wantedRoles) !== undefined;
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
  return own.memberRole === 'spare' && waitedMs < WAIT_MS && (await mayGetRole(cluster, own));
}

/**
 * Returns whether a member has the data for `db.local`. It has none, or old data, while it `isDetached`. A spare that
 * stays one never gets any, and so has nothing to wait for.
 */
export async function memberCopyReadiness(
  cluster: Pick<Cluster, 'leader' | 'status'>,
  own: StatusReport,
  isDetached: boolean,
): Promise<Readiness> {
  if (!isDetached) return SERVING;
  if (own.memberRole === 'spare' && !(await mayGetRole(cluster, own))) return SERVING;
  return notReady('the member does not have the data: the leader has yet to send it');
}

async function mayGetRole(
  cluster: Pick<Cluster, 'leader' | 'status'>,
  own: StatusReport,
): Promise<boolean> {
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
