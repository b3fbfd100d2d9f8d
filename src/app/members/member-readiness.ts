import type { Client, StatusReport } from '../../client/index.ts';
import {
  type Clock,
  overallReadiness,
  type Readiness,
  SERVING,
  whyNotReady,
} from '../../common/base/index.ts';
import { SharedRequest } from '../../common/metrics/index.ts';
import type { NodeStatus } from '../../core/node/index.ts';
import {
  askAll,
  instanceReadiness,
  nodeReadiness,
  RELAY_PROBE_MS,
  roleReadiness,
  statusReportsOf,
} from '../../health/index.ts';
import { askLeader } from './due-promotion.ts';

/** How long a health check waits for the leader's status, before it goes by the previous one. */
const LEADER_WAIT_MS = 250;

/** Answers the health checks of a node. Some of them need to ask other members. */
export class MemberReadiness {
  readonly #cluster: Client['cluster'];
  readonly #leader: SharedRequest<StatusReport | 'dqlite'>;

  constructor(cluster: Client['cluster'], clock: Clock) {
    this.#cluster = cluster;
    this.#leader = new SharedRequest(clock, LEADER_WAIT_MS, () => askLeader(cluster));
  }

  async of(status: NodeStatus): Promise<Readiness> {
    const own = await instanceReadiness(status, () => this.#worksThroughRelay(status));
    const isVoteless = status.memberRole === 'spare' || status.memberRole === 'stand-by';
    if (own.state !== 'serving' || !isVoteless) return own;
    const known = { ...status, members: status.membersAtLeader ?? status.members };
    const { value: leader = known } = await this.#leader.latest();
    // A C dqlite leader does not say whether it assigns roles.
    return overallReadiness([own, leader === 'dqlite' ? SERVING : roleReadiness(status, leader)]);
  }

  /**
   * Returns why an instance with this readiness fails `/available`; '' = it passes. That one probe decides both whether
   * it gets requests, and whether another member may be stopped. So an unhealthy instance fails it, unless it is a voter
   * and no other voter is ready, as when all disks have stalled.
   */
  async whyUnavailable(status: NodeStatus, readiness: Readiness): Promise<string> {
    const { state, reason, unhealthy = '' } = readiness;
    if (state !== 'serving') return reason;
    if (unhealthy === '' || status.memberRole !== 'voter') return unhealthy;
    const others = status.members.filter(({ id, role }) => role === 'voter' && id !== status.id);
    const addresses = others.map(({ address }) => address);
    const answers = await askAll(this.#cluster, addresses);
    return statusReportsOf(answers.values()).some(isAvailable) ? unhealthy : '';
  }

  #worksThroughRelay({ replica, applied }: NodeStatus): Promise<boolean> {
    const options = { timeoutMs: RELAY_PROBE_MS };
    // A replica without data forwards every read at once, so any way to the leader will do.
    return replica !== undefined && applied === 0
      ? this.#cluster.worksIndirectly(options)
      : this.#cluster.worksThroughRelay(options);
  }
}

function isAvailable({ health, readiness = SERVING, ...status }: StatusReport): boolean {
  if (readiness.state !== 'serving' || health === undefined) return false;
  return whyNotReady(nodeReadiness({ ...status, health })) === '';
}
