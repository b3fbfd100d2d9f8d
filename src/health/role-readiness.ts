import type { StatusReport } from '../client/index.ts';
import { type Member, notReady, type Readiness, SERVING } from '../common/base/index.ts';
import { conditionOf } from '../common/cluster/index.ts';

const WAIT = 'Wait before you stop another node';

/**
 * Returns the readiness of a spare or a stand-by as far as it depends on the voters. A member that has lost its disk
 * returns as a spare, and the cluster lacks a voter until that member or another one is promoted (M31). Each complaint
 * here ends with a promotion that `adjustRoles` makes, so no rollout waits for ever.
 */
export function roleReadiness(own: StatusReport, leader: StatusReport): Readiness {
  const wanted = leader.profile?.wantedRoles;
  if (wanted === undefined) return SERVING;
  const { members } = leader;
  const isSpare = own.memberRole === 'spare';
  // In a larger cluster, all spares would leave the load balancer together whenever a voter is replaced.
  if (isSpare && members.length <= wanted.voters)
    return notReady(`the node is still copying the data, and the cluster needs it. ${WAIT}`);
  const voters = members.filter(({ role }) => role === 'voter');
  const working = voters.filter((voter) => isWorking(voter, leader)).length;
  if (working >= wanted.voters) return SERVING;
  // A lone voter stays the only one until two other members can be promoted.
  const standBys = members.filter((each) => each.role === 'stand-by' && isWorking(each, leader));
  if (!isSpare && voters.length === 1 && standBys.length < 2) return SERVING;
  const unhealthy = `the cluster has ${working} of ${wanted.voters} voters, and is about to promote a member. ${WAIT}`;
  return { ...SERVING, unhealthy };
}

/** The leader is not among its own followers. */
function isWorking({ id }: Member, { followers }: StatusReport): boolean {
  const { state, health } = followers.find((follower) => follower.id === id) ?? {};
  return state !== 'silent' && (health === undefined || conditionOf({ health }) === 'healthy');
}
