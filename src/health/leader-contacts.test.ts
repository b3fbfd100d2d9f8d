import { expect, test } from 'vitest';
import { TestClock } from '../../test/fakes/test-clock.ts';
import { answering, MEMBERS, stateOf } from '../../test/support/health/answers.ts';
import type { FollowerReport, NodeStatusReport } from '../client/index.ts';
import { type HealthEvidence, logIndex, QuorateError } from '../common/base/index.ts';
import { askMembers, askNode } from './ask.ts';
import { assessCluster, type ClusterHealth } from './health.ts';
import { withLeaderContacts } from './leader-contacts.ts';

const [LEADER, SECOND, THIRD] = MEMBERS.map(({ address }) => address);
const TIMED_OUT = new QuorateError('TIMEOUT', 'timed out');

function seen(id: bigint, evidence: Partial<HealthEvidence>, state = 'pipeline'): FollowerReport {
  const health = { caughtUpAgeMs: 0, diskWaitMs: 0, limitMs: 5_000, ...evidence };
  return { id, match: logIndex(20), state, lag: 0, health };
}

interface Scene {
  /** What the leader reports of the third member, this long after the status began. */
  third(elapsedMs: number): FollowerReport;
  /** The status of the second member; undefined = this host does not reach it either. */
  readonly second?: NodeStatusReport;
  readonly failure?: QuorateError;
}

/** The verdict on a host that reaches the leader, but not the third member. */
async function verdict({ third, second, failure = TIMED_OUT }: Scene): Promise<ClusterHealth> {
  const clock = new TestClock();
  const beganAt = clock.now();
  const status = async (address: string): Promise<NodeStatusReport> => {
    const followers = [seen(2n, { roundTripAgeMs: 50 }), third(clock.now() - beganAt)];
    if (address === LEADER) return stateOf(1n, { followers });
    if (address === SECOND && second !== undefined) return second;
    throw address === THIRD ? failure : TIMED_OUT;
  };
  const cluster = { status, members: async () => [] };
  const replies = await askMembers(cluster, [LEADER], async () => undefined);
  return assessCluster(await clock.until(withLeaderContacts(cluster, replies, clock)));
}

const alive = (): FollowerReport => seen(3n, { roundTripAgeMs: 100 });

test('members that only the leader reaches are healthy, and a warning says what is not known', async () => {
  const health = await verdict({ third: alive });
  expect(health).toMatchObject({ ok: true, summary: expect.stringContaining('3 of 3') });
  expect(health.members[2]).toMatchObject({ answers: false, heardByLeader: true, lag: 0 });
  expect(health.warnings).toEqual([
    expect.stringContaining(`this host cannot reach ${SECOND}, ${THIRD}, but the leader can`),
  ]);
});

test.each([800, 60_000])(
  'a member that was just killed is not healthy, with an election timeout of %d ms',
  async (timeoutMs) => {
    const third = (ms: number) =>
      seen(3n, { roundTripAgeMs: ms }, ms > timeoutMs ? 'silent' : 'pipeline');
    const health = await verdict({ third });
    expect(health).toMatchObject({ ok: false, summary: expect.stringContaining('2 of 3') });
    expect(health.members[2].problem).toMatch(/^does not answer \(timed out\): restart the node\./);
  },
);

test('the leader is asked until a member with slow heartbeats has answered it', async () => {
  const third = (ms: number) => seen(3n, { roundTripAgeMs: ms % 700 });
  expect((await verdict({ third })).ok).toBe(true);
});

test('a member that the leader hears is not healthy while it is behind', async () => {
  const health = await verdict({
    third: () => seen(3n, { roundTripAgeMs: 0, caughtUpAgeMs: 9e3 }),
  });
  expect(health.ok).toBe(false);
  expect(health.members[2].problem).toMatch(/^lacks writes of the last 9 s/);
});

test('a member that closes the connection may be stopping, whatever the leader hears', async () => {
  const failure = new QuorateError('CONNECTION_LOST', 'closed');
  expect((await verdict({ third: alive, failure })).ok).toBe(false);
});

test('a broken link to a member that only the leader reaches is reported', async () => {
  const second = { ...stateOf(2n), unreachableVoters: [3n] };
  const health = await verdict({ third: alive, second });
  expect(health.summary).toContain('CANNOT survive a failure');
  expect(health.members[1].problem).toContain(`cannot reach ${THIRD}`);
});

test('the leader is not asked again if all members have answered', async () => {
  const clock = new TestClock();
  const answers = new Map([answering(1n), answering(2n), answering(3n)]);
  const status = () => Promise.reject(new Error('asked'));
  const replies = await withLeaderContacts({ status }, { members: MEMBERS, answers }, clock);
  expect(replies.heardByLeader).toEqual([]);
});

test.each(['connect', 'getaddrinfo'])(
  'a failure of %s is put down to the network',
  async (syscall) => {
    const cause = Object.assign(new Error('failed'), { syscall });
    const status = () => Promise.reject(new QuorateError('CONNECTION_LOST', 'lost', { cause }));
    expect(await askNode({ status }, THIRD)).toMatchObject({ kind: 'none', isUnreached: true });
  },
);
