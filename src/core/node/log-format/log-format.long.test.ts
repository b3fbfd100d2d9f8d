import { beforeEach, expect, test } from 'vitest';
import { FormatCluster } from '../../../../test/support/node/format-cluster.ts';
import { must, type NodeId } from '../../../common/base/index.ts';
import {
  commitTimeOf,
  isDelta,
  isFormat2,
  isPartOfTransaction,
} from '../../../common/wire/index.ts';

const HOUR_MS = 3_600_000;
let cluster: FormatCluster;

beforeEach(() => {
  cluster = new FormatCluster();
});

async function join(id: NodeId): Promise<void> {
  await cluster.start(id, 'wait');
  await cluster.when(() => cluster.leader() !== undefined);
  await cluster.until(must(cluster.leader()).add(id, cluster.process(id).address));
  await cluster.until(must(cluster.leader()).assign(id, 'voter'));
}

async function lead(id: NodeId): Promise<void> {
  await cluster.when(() => cluster.leader() !== undefined);
  if (!cluster.node(id).isLeader()) await cluster.until(must(cluster.leader()).transfer(id));
  await cluster.when(() => cluster.node(id).isLeader());
  await cluster.run(50);
}

test('a small write is a short delta, and every kind of entry has a commit time (M32)', async () => {
  await cluster.form();
  const small = await cluster.written();
  expect(isDelta(small)).toBe(true);
  expect(small.length).toBeLessThan(64);
  expect(isDelta(await cluster.written('insert into t values (randomblob(100000))'))).toBe(false);
  expect(
    isPartOfTransaction(await cluster.written('insert into t values (zeroblob(2200000))')),
  ).toBe(true);
  await cluster.write('delete from t where rowid > 1');
  await cluster.write('vacuum');
  await cluster.write('insert into t values (zeroblob(20000))');
  await cluster.agree();
  const commands = await cluster.commands(2n);
  expect(isDelta(commands[0])).toBe(false);
  expect(commands.map(commitTimeOf)).not.toContain(undefined);
});

test('a delta follows the previous entry, even if that is not committed yet (M33)', async () => {
  await cluster.form();
  await cluster.write("insert into t values ('first value')");
  const { commit } = cluster.node(1n).status();
  cluster.isolate(1n);
  for (const value of ['other value', 'first value']) {
    void cluster.submit(1n, `update t set v = '${value}'`);
    await cluster.run(10);
  }
  expect(cluster.node(1n).status()).toMatchObject({ commit, lastIndex: commit + 2 });
  cluster.network.heal();
  await cluster.agree();
  expect(cluster.node(2n).status().counters.snapshotsInstalled).toBe(0);
});

test('the commit time for a backup is not that of a write that is only proposed (WHEN)', async () => {
  await cluster.form();
  const committedMs = commitTimeOf(await cluster.written());
  cluster.isolate(1n);
  await cluster.run(10);
  void cluster.submit(1n, 'insert into t values (1)');
  await cluster.run(10);
  const leader = cluster.node(1n);
  expect(leader.status().lastIndex).toBe(leader.status().commit + 1);
  expect((await cluster.until(leader.logEvidence(0))).commitMs).toBe(committedMs);
});

test('one member with format 1 keeps the cluster on it, even while it is down (M32)', async () => {
  cluster.process(3n).raftLogFormat = 1;
  await cluster.form();
  await cluster.crash(3n);
  await cluster.restart(1n);
  await cluster.write();
  expect((await cluster.commands(1n)).some(isFormat2)).toBe(false);
  cluster.process(3n).raftLogFormat = 2;
  await cluster.restart(3n);
  expect(isDelta(await cluster.written())).toBe(true);
});

test('format 1 removes the other entries from a directory, also those that arrive late (M32)', async () => {
  await cluster.form();
  await cluster.crash(3n);
  await cluster.write();
  for (const id of [3n, 2n, 1n]) {
    cluster.process(id).raftLogFormat = 1;
    await cluster.restart(id);
    await cluster.write();
    await cluster.run(2_000);
    expect((await cluster.commands(id)).some(isFormat2)).toBe(false);
  }
  await cluster.agree();
});

test('a conversion asks for a backup after its entries, also after a further restart', async () => {
  await cluster.form();
  await cluster.write();
  await cluster.agree();
  const { commit } = cluster.node(1n).status();
  cluster.process(3n).raftLogFormat = 1;
  for (let restarts = 0; restarts < 2; restarts++) {
    await cluster.crash(3n);
    await cluster.start(3n, 'resume');
    await cluster.when(() => cluster.node(3n).status().logDowngrade === 'done');
    expect(cluster.node(3n).status().convertedIndex).toBeGreaterThanOrEqual(commit);
  }
});

test.each([true, false])(
  'a spare converts its log if it knows all of it to be committed: %s',
  async (isKnown) => {
    await cluster.form();
    await cluster.write();
    if (isKnown) await cluster.run(3_000);
    await cluster.crash(3n);
    await cluster.until(cluster.node(1n).assign(3n, 'spare'));
    expect(cluster.node(1n).status().logDowngrade).toBe('off');
    cluster.process(3n).raftLogFormat = 1;
    await cluster.start(3n, 'resume');
    const spare = cluster.node(3n);
    for (let i = 0; i < 4; i++) {
      spare.spareReachedLeader();
      await cluster.run(1_000);
    }
    expect((await cluster.commands(3n)).some(isFormat2)).toBe(!isKnown);
    expect(spare.status().logDowngrade).toBe(isKnown ? 'done' : 'pending');
    await cluster.until(cluster.node(1n).assign(3n, 'stand-by'));
    await cluster.when(() => spare.status().logDowngrade === 'done');
    expect((await cluster.commands(3n)).some(isFormat2)).toBe(false);
    await cluster.agree();
  },
);

test('a C node that joins gets a snapshot, and format 2 resumes when it has left (M32)', async () => {
  await cluster.form();
  await cluster.write();
  cluster.answersAsC.add(4n);
  await join(4n);
  await cluster.write();
  await cluster.agree();
  expect((await cluster.commands(4n)).map(isFormat2)).toEqual([false]);
  await cluster.until(cluster.node(1n).remove(4n));
  expect(isDelta(await cluster.written())).toBe(true);
});

test("a C node's directory keeps the cluster on format 1 after that node has gone, until all ask for format 2 (M32)", async () => {
  cluster.process(1n).raftLogFormat = 1;
  await cluster.start(1n, 'bootstrap');
  await cluster.write('create table t (v)');
  await cluster.crash(1n);
  const { disk } = cluster.process(1n);
  for (const { name } of await cluster.until(disk.mount().list()))
    if (name.startsWith('quorate-')) disk.erase(name);
  cluster.process(1n).raftLogFormat = undefined;
  await cluster.restart(1n);
  await cluster.restart(1n);
  await join(2n);
  await lead(2n);
  await cluster.until(cluster.node(2n).remove(1n));
  await cluster.restart(2n);
  expect(isFormat2(await cluster.written())).toBe(false);
  cluster.process(2n).raftLogFormat = 2;
  await cluster.restart(2n);
  expect(isDelta(await cluster.written())).toBe(true);
});

test('commit times never decrease: after a step of the clock, an election, a snapshot and a restart (M32)', async () => {
  cluster.snapshot = { entries: 1, trailing: 0 };
  await cluster.form();
  cluster.process(1n).wallOffsetMs = HOUR_MS;
  const aheadMs = Math.floor(cluster.process(1n).clock.wallMs());
  await cluster.write();
  cluster.process(1n).wallOffsetMs = 0;
  await cluster.write();
  await lead(2n);
  await cluster.write();
  cluster.snapshot = undefined;
  await join(4n);
  await cluster.restart(4n);
  expect(await cluster.commands(4n)).toEqual([]);
  await lead(4n);
  expect(commitTimeOf(await cluster.written())).toBeGreaterThanOrEqual(aheadMs);
  expect(cluster.process(4n).warnings.join()).toContain('clock is behind');
  expect(cluster.node(4n).status().commitAheadMs).toBeGreaterThan(HOUR_MS / 2);
});

test('a member that is slow to identify itself gets the commit time with its snapshot (M32)', async () => {
  await cluster.form();
  cluster.process(1n).wallOffsetMs = HOUR_MS;
  const aheadMs = Math.floor(cluster.process(1n).clock.wallMs());
  await lead(1n);
  await cluster.write();
  cluster.answersAsC.add(4n);
  cluster.silentAsC.add(4n);
  await join(4n);
  expect(await cluster.commands(4n)).toEqual([]);
  cluster.answersAsC.delete(4n);
  await cluster.restart(4n);
  await lead(4n);
  expect(commitTimeOf(await cluster.written())).toBeGreaterThanOrEqual(aheadMs);
});

test.each([1_500, HOUR_MS])(
  'a write after the clock went back by %i ms is later than any time that it has shown (M32)',
  async (stepMs) => {
    await cluster.form();
    await cluster.run(1_000);
    const leader = cluster.process(1n);
    const shownMs = leader.clock.wallMs();
    leader.wallOffsetMs = -stepMs;
    await cluster.run(5);
    const commitMs = commitTimeOf(await cluster.written());
    expect(commitMs).toBeGreaterThan(shownMs);
    // From here on, the time stands still, so that the clock can catch up.
    expect(commitTimeOf(await cluster.written())).toBe(commitMs);
  },
);
