import type { StatusReport } from '../client/index.ts';
import { notReady, type Readiness, SERVING } from '../common/base/index.ts';
import { conditionOf, conditionText, type HealthFacts } from '../common/cluster/index.ts';

/** A spare looks for the leader only every few seconds, and waits for silent members then, so its evidence is older. */
const SPARE_EXTRA_MS = 8_000;
/** How long a health check of a cut-off node waits for the leader's answer through a relay. Probes often allow 1 s. */
export const RELAY_PROBE_MS = 600;

/** Returns whether a node can answer queries, and whether it is healthy, so that the next node can be restarted. */
export function nodeReadiness(
  status: HealthFacts &
    Pick<StatusReport, 'memberRole' | 'leader' | 'unreachableVoters' | 'replica'>,
): Readiness {
  const { memberRole, leader, quarantined } = status;
  if (status.replica?.state === 'cut-off') return notReady(status.replica.reason);
  // A replica forwards what it cannot answer, and no restart of another node depends on it.
  if (memberRole === 'spare' || status.replica !== undefined) return spareReadiness(status);
  if (memberRole === undefined && !quarantined) {
    return notReady('the node is not a member of a cluster yet');
  }
  const condition = conditionOf(status);
  if (condition === 'healthy') {
    const unhealthy = memberRole === 'voter' ? whyNoVoterMayStop(status) : undefined;
    return unhealthy === undefined ? SERVING : { ...SERVING, unhealthy };
  }
  if (condition === 'cut-off' && leader === undefined) return notReady('no leader is known');
  const reason = `the node ${conditionText(status)}`;
  return canQuery(status) ? { ...SERVING, unhealthy: reason } : notReady(reason);
}

/** Returns why a healthy voter could not make up for the loss of another one at once. */
function whyNoVoterMayStop({
  unreachableVoters = [],
  health: { backlogAgeMs, limitMs },
}: HealthFacts & Pick<StatusReport, 'unreachableVoters'>): string | undefined {
  if (unreachableVoters.length > 0)
    return 'the node cannot reach a running voter, which it may need to elect a new leader';
  // A backlog counts for as long as other evidence does, so that one that keeps returning gives a steady answer.
  if (backlogAgeMs === undefined || backlogAgeMs >= limitMs) return undefined;
  return `the node has had a backlog of writes within the last ${Math.round(limitMs / 1_000)} s, so stopping another voter could pause writes. If this lasts, check the node's network link and disk`;
}

/**
 * Like `nodeReadiness`, for the instance around the node. If the node is cut off from the leader, the instance's queries
 * may still work through another member, which `worksThroughRelay` tries.
 */
export async function instanceReadiness(
  status: Parameters<typeof nodeReadiness>[0],
  worksThroughRelay: () => Promise<boolean>,
): Promise<Readiness> {
  const own = nodeReadiness(status);
  const isMember = status.memberRole !== undefined;
  const mayBeRelayed = isMember || status.replica !== undefined;
  if (own.state === 'serving' || !mayBeRelayed || !(await worksThroughRelay())) return own;
  if (!isMember) return SERVING;
  const unhealthy = `the node cannot reach the leader, so its queries go through another member (${own.reason})`;
  return { ...SERVING, unhealthy };
}

/** Returns whether a node with the option `replica` has copied the data. Any other node is 'serving'. */
export function copyReadiness({ replica }: Pick<StatusReport, 'replica'>): Readiness {
  if (replica === undefined || replica.state === 'current') return SERVING;
  return notReady(`the replica does not have the data: ${replica.reason || 'it is still copying'}`);
}

/** A spare has no data to catch up on: it forwards all requests, and so only has to reach the leader. */
function spareReadiness({ health: { roundTripAgeMs, limitMs } }: HealthFacts): Readiness {
  const needsNoData = { caughtUpAgeMs: 0, diskWaitMs: 0 };
  const facts = { health: { ...needsNoData, roundTripAgeMs, limitMs: limitMs + SPARE_EXTRA_MS } };
  return conditionOf(facts) === 'healthy' ? SERVING : notReady(`the node ${conditionText(facts)}`);
}

/**
 * Whether a member answers queries. They work on a disk that stores nothing, as long as the member misses no write. So
 * when all disks are full or stalled at once, the instances stay in the load balancer.
 */
export function canQuery({ quarantined, health }: HealthFacts): boolean {
  return conditionOf({ quarantined, health: { ...health, diskWaitMs: 0 } }) === 'healthy';
}
