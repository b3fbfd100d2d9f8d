import { afterEach, beforeEach, expect, test } from 'vitest';
import { Cluster } from '../../../../test/support/node/cluster.ts';
import type { NodeId } from '../../../common/base/index.ts';
import { conditionOf } from '../../../common/cluster/index.ts';

const IDS = [1n, 2n, 3n];
const LOG_MEMORY_BYTES = 100_000;

let cluster: Cluster;
beforeEach(async () => {
  cluster = new Cluster();
  cluster.heartbeatMs = 150;
  cluster.limits = { logMemoryBytes: LOG_MEMORY_BYTES };
  for (const id of IDS) cluster.process(id).electionTimeoutMs = 800;
  await cluster.three();
  await cluster.when(areAllHealthy);
});
afterEach(() => cluster.expectNoneStopped());

const status = (id: NodeId) => cluster.node(id).status();
const condition = (id: NodeId) => conditionOf(status(id));
const areAllHealthy = () => IDS.every((id) => condition(id) === 'healthy');
const hang = (id: NodeId) => cluster.process(id).disk.hang();

test('an idle cluster stays healthy, and writes nothing (M31)', async () => {
  const written = async () => (await cluster.until(cluster.node(1n).report())).log?.writtenBytes;
  await cluster.run(15_000);
  const before = await written();
  await expect(cluster.when(() => !areAllHealthy(), 20_000)).rejects.toThrow('in time');
  expect(await written()).toBe(before);
});

test.each(['idle', 'writing'])(
  'a leader whose disk hangs hands over when %s (M31)',
  async (load) => {
    await cluster.run(15_000);
    const resume = hang(1n);
    if (load === 'writing') void cluster.submit(1n, 'SET a 1');
    await cluster.when(() => cluster.node(2n).isLeader() || cluster.node(3n).isLeader(), 10_000);
    expect(IDS.map(condition)).toEqual(['disk-stalled', 'healthy', 'healthy']);
    const leader = cluster.node(2n).isLeader() ? 2n : 3n;
    expect((await cluster.execute(leader, 'SET b 2')).result.kind).toBe('done');
    expect(cluster.process(1n).warnings.join()).toContain('stalled disk');
    resume();
    await cluster.when(areAllHealthy, 10_000);
  },
);

test('a leader runs ahead of its hung disk by no more than its memory for the log (S19)', async () => {
  hang(1n);
  let bytes = 0;
  for (let i = 0; i < 30; i++) {
    const { result } = await cluster.execute(1n, `SET a ${'x'.repeat(10_000)}`, { timeoutMs: 100 });
    if (result.kind === 'done') bytes += 10_000;
  }
  expect(bytes).toBeGreaterThan(0);
  expect(bytes).toBeLessThanOrEqual(LOG_MEMORY_BYTES);
});

test.each([0, 700, 1_400])('a stall of all disks causes no election (after %i ms)', async (ms) => {
  await cluster.run(15_000 + ms);
  const { term } = status(1n);
  const resumes = IDS.map(hang);
  await cluster.run(15_000);
  expect(IDS.map(condition)).toEqual(IDS.map(() => 'disk-stalled'));
  for (const resume of resumes.reverse()) {
    resume();
    await cluster.run(400);
  }
  await cluster.run(3_000);
  expect(areAllHealthy()).toBe(true);
  expect(IDS.map((id) => status(id).term)).toEqual([term, term, term]);
});

test('a leader whose disk hangs keeps serving reads if nobody could be elected without it', async () => {
  await cluster.execute(1n, 'SET a 1');
  await cluster.crash(3n);
  hang(1n);
  await cluster.run(15_000);
  expect((await cluster.execute(1n, 'SELECT a')).rows).toContain('1');
});

test.each([2n, 3n])('a planned handover passes over voter %i, whose disk hangs', async (id) => {
  hang(id);
  await cluster.run(9_000);
  expect(await cluster.until(cluster.node(1n).handover())).toBe(true);
  expect(cluster.node(5n - id).isLeader()).toBe(true);
});

test('a restarted member is not healthy before it has the writes that it missed (M31)', async () => {
  await cluster.crash(3n);
  for (let i = 0; i < 30; i++) await cluster.execute(1n, `SET a ${'x'.repeat(100_000)}`);
  const { commit } = status(1n);
  await cluster.start(3n, 'resume');
  await cluster.when(() => condition(3n) === 'healthy', 20_000);
  expect(status(3n).applied).toBeGreaterThanOrEqual(commit);
});

test('a member that hears the leader, but is not heard, is cut off', async () => {
  cluster.network.cut(cluster.process(3n).address, cluster.process(1n).address);
  await cluster.run(6_000);
  expect(IDS.map(condition)).toEqual(['healthy', 'healthy', 'cut-off']);
  expect(status(1n).followers.map(conditionOf)).toEqual(['healthy', 'cut-off']);
});

test('a long statement does not make the leader unhealthy', async () => {
  cluster.process(1n).statementMs.push(0, 20_000);
  void cluster.submit(1n, 'SET a 1');
  await cluster.when(() => status(1n).lastIndex > status(1n).commit);
  void cluster.submit(1n, 'SET b 1');
  await expect(cluster.when(() => !areAllHealthy(), 15_000)).rejects.toThrow('in time');
});

test('followers report that they cannot reach each other, until they can again', async () => {
  const followers = [2n, 3n].map((id) => cluster.process(id).address);
  const unreachable = () => IDS.map((id) => status(id).unreachableVoters);
  const end = cluster.network.blackhole((...ends) => ends.every((at) => followers.includes(at)));
  await cluster.run(12_000);
  expect(unreachable()).toEqual([[], [3n], [2n]]);
  end();
  await cluster.run(3_000);
  expect(unreachable()).toEqual([[], [], []]);
});

test('a follower does not report a voter that the leader cannot reach either', async () => {
  cluster.network.blackhole((...ends) => ends.includes(cluster.process(3n).address));
  await cluster.run(12_000);
  expect(status(2n).unreachableVoters).toEqual([]);
});

test('a stand-by knows which voters it cannot reach before it is promoted', async () => {
  await cluster.until(cluster.node(1n).assign(3n, 'stand-by'));
  const followers = [2n, 3n].map((id) => cluster.process(id).address);
  cluster.network.blackhole((...ends) => ends.every((at) => followers.includes(at)));
  await cluster.run(12_000);
  expect(status(3n).unreachableVoters).toEqual([2n]);
});

test('a pause of all processes causes no election, even if the leader resumes last', async () => {
  const { term } = status(1n);
  for (const { id, clock, address } of cluster.processes.values()) {
    const until = cluster.scheduler.now() + (id === 1n ? 9_100 : 9_000);
    clock.pause(until);
    cluster.network.pause(address, until);
  }
  await cluster.run(12_000);
  expect(IDS.map((id) => status(id).term)).toEqual([term, term, term]);
  expect(areAllHealthy()).toBe(true);
});

test('a shutdown that waits for a hung disk logs why', async () => {
  const resume = hang(3n);
  const stopped = cluster.node(3n).stop();
  await cluster.when(() => cluster.process(3n).warnings.join().includes('stalled disk'), 10_000);
  resume();
  await cluster.until(stopped);
});
