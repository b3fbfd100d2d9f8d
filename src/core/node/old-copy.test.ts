import { afterEach, expect, test } from 'vitest';
import type { SimulatedDisk } from '../../../proof/sim/twins/disk.ts';
import { Cluster } from '../../../test/support/node/cluster.ts';
import type { NodeId } from '../../common/base/index.ts';
import { loadMembers } from '../log/index.ts';

/* A member is started on an old copy of its directory, for example from a snapshot of its virtual machine. */

let cluster = new Cluster();
afterEach(() => {
  cluster.expectNoneStopped();
  cluster = new Cluster();
});

async function write(from: number, to: number): Promise<void> {
  for (let i = from; i <= to; i++) {
    await cluster.when(() => cluster.leader() !== undefined);
    const { id } = cluster.leader()?.status() ?? { id: 0n };
    const { result } = await cluster.execute(id, `SET k${i} ${i}`);
    expect(result.kind).toBe('done');
  }
}

async function expectAll(last: number): Promise<void> {
  await cluster.when(() => cluster.leader() !== undefined);
  const { id } = cluster.leader()?.status() ?? { id: 0n };
  for (let i = 1; i <= last; i++) {
    expect((await cluster.execute(id, `SELECT k${i}`)).rows).toBe(String(i));
  }
}

/** Stops a node, copies its disk and starts it again. */
async function copyOf(id: NodeId): Promise<SimulatedDisk> {
  await cluster.until(cluster.node(id).stop());
  await cluster.crash(id);
  const copy = cluster.process(id).disk.afterWorstCrash();
  await cluster.start(id, 'resume');
  await cluster.run(1_000);
  return copy;
}

async function startOn(id: NodeId, disk: SimulatedDisk): Promise<void> {
  await cluster.crash(id);
  cluster.process(id).disk = disk;
  await cluster.start(id, 'resume');
}

test.each([
  ['goes on', false],
  ['ends at once', true],
])(
  'a leader writes down soon what members have acknowledged, when its leadership %s',
  async (_, ends) => {
    await cluster.three();
    await cluster.run(3_000);
    await write(1, 5);
    const { commit } = cluster.node(1n).status();
    if (ends) await cluster.until(cluster.node(1n).transfer(2n));
    await cluster.run(3_000);
    const remembered = await cluster.until(loadMembers(cluster.process(1n).disk.mount()));
    for (const id of [2n, 3n]) {
      expect(remembered.get(id)?.acknowledged).toBeGreaterThanOrEqual(commit);
    }
  },
);

test('a node on an old copy waits for the only member that has the entries it acknowledged (M19)', async () => {
  await cluster.three();
  await write(1, 5);
  const copy = await copyOf(3n);
  await cluster.crash(2n);
  await write(6, 10);
  // Only the first and the third have the newest entries.
  await cluster.crash(1n);
  await startOn(3n, copy);
  await cluster.start(2n, 'resume');
  await cluster.run(2_000);
  expect(cluster.leader()).toBeUndefined();
  expect(cluster.node(3n).status().quarantined).toBe(true);
  await cluster.start(1n, 'resume');
  await expectAll(10);
  await cluster.when(() => !cluster.node(3n).status().quarantined);
  await cluster.when(() => cluster.node(3n).status().applied === cluster.node(1n).status().applied);
});

test('a copy of the directory of another member cannot replace a lost directory', async () => {
  await cluster.three();
  await write(1, 5);
  await cluster.crash(2n);
  // Only the first and the third have these.
  await write(6, 10);
  await cluster.crash(1n);
  await startOn(3n, cluster.process(2n).disk.afterWorstCrash());
  await cluster.start(2n, 'resume');
  await cluster.run(5_000);
  expect(cluster.leader()).toBeUndefined();
  expect(cluster.node(3n).status().quarantined).toBe(true);
  await cluster.start(1n, 'resume');
  await expectAll(10);
  await cluster.when(() => !cluster.node(3n).status().quarantined);
});

test('a restart does not end the quarantine, and a second old copy is detected too (M19)', async () => {
  await cluster.three();
  const copy = await copyOf(3n);
  await cluster.crash(1n);
  await write(1, 5);
  const second = copy.afterWorstCrash();
  await startOn(3n, copy);
  await cluster.when(() => cluster.node(3n).status().quarantined);
  // The members that knew better are silent now.
  await cluster.crash(2n);
  await startOn(3n, cluster.process(3n).disk);
  expect(cluster.node(3n).status().quarantined).toBe(true);
  await cluster.start(2n, 'resume');
  await cluster.start(1n, 'resume');
  await expectAll(5);
  await cluster.when(() => !cluster.node(3n).status().quarantined);
  await startOn(3n, second);
  await cluster.when(() => cluster.node(3n).status().quarantined);
  await cluster.when(() => !cluster.node(3n).status().quarantined);
  await write(6, 10);
  await expectAll(10);
});

test('an old copy that was started more often than the original is detected (M19)', async () => {
  await cluster.three();
  const copy = await copyOf(3n);
  for (const id of [1n, 2n]) {
    await cluster.until(cluster.node(id).stop());
    await cluster.crash(id);
  }
  await startOn(3n, copy);
  await startOn(3n, copy);
  await cluster.run(1_000);
  // This member asks first, and learns of a later start than the one that it remembers.
  await cluster.start(1n, 'resume');
  await cluster.when(() => cluster.node(3n).status().quarantined);
  expect(cluster.process(3n).warnings.join()).toContain('an old copy of its data directory');
});

test('a leader notices a copy that was made while the member ran (M19)', async () => {
  await cluster.three();
  await write(1, 5);
  const copy = cluster.process(3n).disk.afterWorstCrash();
  await write(6, 10);
  await startOn(3n, copy);
  await cluster.when(() => cluster.node(3n).status().quarantined);
  await cluster.when(() => !cluster.node(3n).status().quarantined);
  const leader = cluster.node(1n);
  await cluster.when(() =>
    leader.status().followers.every(({ state, lag }) => state === 'pipeline' && lag === 0),
  );
  await expectAll(10);
});

test('members that are restored from copies of different ages continue with the newest log (M19)', async () => {
  await cluster.three();
  await write(1, 5);
  const copies = [await copyOf(3n)];
  await write(6, 10);
  copies.unshift(await copyOf(2n));
  await write(11, 15);
  copies.unshift(await copyOf(1n));
  await write(16, 20);
  for (const id of [1n, 2n, 3n]) await cluster.crash(id);
  for (const id of [1n, 2n, 3n]) await startOn(id, copies[Number(id) - 1]);
  await expectAll(15);
});

test('a founder on a copy from before others joined leads alone only until one of them answers (M20)', async () => {
  await cluster.start(1n, 'bootstrap');
  await write(1, 2);
  const copy = await copyOf(1n);
  for (const id of [2n, 3n]) {
    await cluster.start(id, 'wait');
    await cluster.when(() => cluster.node(1n).isLeader());
    await cluster.until(cluster.node(1n).add(id, cluster.process(id).address));
    await cluster.until(cluster.node(1n).assign(id, 'voter'));
  }
  await write(3, 10);
  await cluster.crash(1n);
  await cluster.when(() => cluster.leader() !== undefined);
  cluster.isolate(1n);
  await startOn(1n, copy);
  await cluster.when(() => cluster.node(1n).isLeader());
  // With indexes and terms that the others use, too.
  for (let i = 1; i <= 8; i++) await cluster.execute(1n, `SET alone ${i}`);
  cluster.network.heal();
  await cluster.when(() => cluster.node(1n).status().quarantined);
  await cluster.run(3_000);
  expect(cluster.node(1n).isLeader()).toBe(false);
  // The entries that it committed alone cannot be taken back, so it must not continue with this log.
  await startOn(1n, cluster.process(1n).disk);
  await cluster.run(3_000);
  expect(cluster.node(1n).status()).toMatchObject({ quarantined: true, role: 'follower' });
  await expectAll(10);
});

test('ordinary restarts cause no quarantine (M19)', async () => {
  await cluster.three();
  for (let round = 0; round < 3; round++) {
    for (const id of [1n, 2n, 3n]) {
      await write(5 * round, 5 * round + 4);
      await cluster.crash(id);
      await cluster.start(id, 'resume');
      await cluster.run(300);
      expect(cluster.node(id).status().quarantined).toBe(false);
    }
  }
});
