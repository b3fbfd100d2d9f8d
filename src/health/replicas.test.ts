import { expect, test } from 'vitest';
import { MEMBERS, stateOf } from '../../test/support/health/answers.ts';
import type { NodeStatusReport } from '../client/index.ts';
import { logIndex, QuorateError } from '../common/base/index.ts';
import type { ReplicaLag, ReplicaReport } from '../common/metrics/index.ts';
import { askMembers } from './ask.ts';
import { assessCluster, type ClusterHealth } from './health.ts';
import { nodeReadiness } from './node-readiness.ts';
import { replicasAmong, withoutReplicas } from './replicas.ts';

const LEADER = '127.0.0.1:9001';
const REPLICA = '127.0.0.1:9007';

/** Returns the statuses of three healthy members, whose leader lists the replica if a state is given. */
function members(state?: ReplicaLag['state']): NodeStatusReport[] {
  const replicas = state && [{ id: 7n, address: REPLICA, state, lag: 4 }];
  return [stateOf(1n, { replicas }), stateOf(2n), stateOf(3n)];
}

function replica(
  state: ReplicaReport['state'],
  more: Partial<NodeStatusReport> = {},
): NodeStatusReport {
  const reason = state === 'forwarding' || state === 'cut-off' ? 'its reason' : '';
  return stateOf(7n, { memberRole: undefined, replica: { state, reason }, ...more });
}

async function assess(servers: string[], running: NodeStatusReport[]): Promise<ClusterHealth> {
  const status = async (address: string): Promise<NodeStatusReport> => {
    const state = running.find((each) => each.address === address);
    if (state === undefined) throw new QuorateError('UNREACHABLE', 'ECONNREFUSED');
    return state;
  };
  return assessCluster(
    await askMembers({ status, members: async () => [] }, servers, async () => undefined),
  );
}

const WITHOUT = await assess([LEADER], members());

test('a cluster without replicas mentions none', () => {
  expect(WITHOUT.ok).toBe(true);
  expect(WITHOUT).not.toHaveProperty('replicas');
});

test.each(['following', 'copying', 'slow', 'silent'] as const)(
  'a replica that the leader calls %s is listed, and changes nothing else',
  async (state) => {
    const { replicas, ...rest } = await assess([LEADER, REPLICA], members(state));
    expect(replicas).toMatchObject([{ address: REPLICA, state, lag: 4 }]);
    expect(rest).toEqual(WITHOUT);
  },
);

test.each([
  ['has no list of the members', replica('forwarding', { members: [] })],
  ['knows no leader', replica('cut-off', { leader: undefined })],
  [
    'has missed a revert',
    replica('forwarding', {
      commit: logIndex(99),
      members: [{ id: 8n, address: '127.0.0.1:9008', role: 'voter' }],
    }),
  ],
])('a replica that %s leads to the cluster, and gives its reason', async (_, own) => {
  const { replicas, ...rest } = await assess([REPLICA], [...members(), own]);
  expect(replicas).toMatchObject([{ ...own.replica, lag: undefined }]);
  expect(rest).toEqual(WITHOUT);
});

test.each([
  ['following', 'current', 'current'],
  ['following', 'copying', 'copying'],
  ['slow', 'current', 'slow'],
  ['silent', 'forwarding', 'forwarding'],
] as const)('%s for the leader and %s for itself is shown as %s', async (seen, own, state) => {
  const { replicas } = await assess([REPLICA], [...members(seen), replica(own)]);
  expect(replicas).toMatchObject([{ state, lag: 4 }]);
});

test('a full disk and missing leases of a replica are explained', async () => {
  const own = replica('copying', { diskFull: true, noLeaseReason: 'it lags' });
  expect(await assess([REPLICA], [...members(), own])).toMatchObject({
    ok: true,
    replicas: [{ reason: expect.stringContaining('disk is full') }],
    warnings: [expect.stringContaining(`lease reads on ${REPLICA} get no lease`)],
  });
});

test.each([[[]], [MEMBERS]])('a replica alone is not taken for a survivor (%#)', async (known) => {
  const health = await assess(
    [REPLICA],
    [replica('cut-off', { leader: undefined, members: known })],
  );
  expect(health).toMatchObject({
    ok: false,
    summary: 'STATE UNKNOWN: a replica answers, but no member does',
  });
  expect(health.members.map(({ problem }) => problem).join()).not.toMatch(/join|recover/);
});

test("a replica at a member's address does not hide that the member is missing", async () => {
  const running = [replica('forwarding', { address: MEMBERS[2].address }), ...members()];
  expect((await assess([LEADER], running)).summary).toContain('2 of 3 voters are healthy');
});

test.each([
  ['current', 'serving'],
  ['copying', 'serving'],
  ['forwarding', 'serving'],
  ['cut-off', 'not-ready'],
] as const)('a replica that is %s is %s', (state, readiness) => {
  const health = { caughtUpAgeMs: 99_000, roundTripAgeMs: 0, diskWaitMs: 0, limitMs: 5_000 };
  expect(nodeReadiness({ ...replica(state), health }).state).toBe(readiness);
});

test("a member that answers at a replica's private address still counts", () => {
  const answers = new Map(
    members('following').map((state) => [state.address, { kind: 'state', state }] as const),
  );
  answers.set(REPLICA, { kind: 'state', state: stateOf(2n) });
  const replies = { members: MEMBERS, answers };
  expect(withoutReplicas(replies, replicasAmong(replies)).answers.has(REPLICA)).toBe(true);
});
