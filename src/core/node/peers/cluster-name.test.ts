import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { SimulatedDisk } from '../../../../proof/sim/twins/disk.ts';
import { Cluster } from '../../../../test/support/node/cluster.ts';
import { type NodeId, QuorateError, SeededRandom } from '../../../common/base/index.ts';
import { loadClusterName } from '../../log/index.ts';
import type { Node } from '../node.ts';
import { ClusterName } from './cluster-name.ts';

let cluster = new Cluster();
beforeEach(() => {
  cluster = new Cluster();
});
afterEach(() => cluster.expectNoneStopped());

const nameOf = (id: NodeId): string =>
  cluster.node(id).who({ id: 0n, address: '', start: undefined }).cluster;
const leads = (id: NodeId): boolean => cluster.process(id).node?.isLeader() === true;

async function change(by: NodeId, run: (leader: Node) => Promise<void>): Promise<void> {
  for (;;) {
    try {
      return await cluster.until(run(cluster.node(by)));
    } catch (error) {
      if (!(error instanceof QuorateError && error.retryable)) throw error;
    }
    await cluster.run(20);
  }
}

async function join(id: NodeId, leader: NodeId): Promise<void> {
  await cluster.start(id, 'wait');
  await change(leader, (node) => node.add(id, cluster.process(id).address));
  await change(leader, (node) => node.assign(id, 'voter'));
}

describe('the name of a cluster', () => {
  test('is created with the cluster, is the same on all members, and survives restarts and changes of leader', async () => {
    await cluster.three();
    const name = nameOf(1n);
    expect(name).toMatch(/^[0-9a-f]{32}$/);
    await cluster.when(() => [2n, 3n].every((id) => nameOf(id) === name));
    for (const id of [1n, 2n, 3n, 1n]) {
      await cluster.crash(id);
      await cluster.when(() => cluster.leader() !== undefined);
      await cluster.start(id, 'resume');
      await cluster.when(() => nameOf(id) === name);
    }
  });

  test('survives the compaction of its entry, on nodes that took a snapshot and on nodes that received one (M20)', async () => {
    cluster.snapshot = { entries: 10, trailing: 0 };
    await cluster.three();
    const name = nameOf(1n);
    for (let i = 0; i < 40; i++) await cluster.execute(1n, `SET k${i} ${i}`);
    await join(4n, 1n);
    expect(cluster.node(4n).status().counters.snapshotsInstalled).toBe(1);
    for (const id of [1n, 2n, 3n, 4n]) {
      await cluster.crash(id);
      await cluster.start(id, 'resume');
      // No other member was asked yet: the name comes from the directory.
      expect(nameOf(id)).toBe(name);
      await cluster.when(() => cluster.leader() !== undefined);
    }
  });

  test.each([false, true])(
    'is not waited for where a C node leads, which does not tell it (silent: %s)',
    async (isSilent) => {
      cluster.snapshot = { entries: 10, trailing: 0 };
      cluster.answersAsC.add(1n);
      if (isSilent) cluster.silentAsC.add(1n);
      await cluster.start(1n, 'bootstrap');
      await cluster.when(() => leads(1n));
      for (let i = 0; i < 40; i++) await cluster.execute(1n, `SET k${i} ${i}`);
      await join(2n, 1n);
      expect(cluster.node(2n).status().counters.snapshotsInstalled).toBe(1);
      await change(1n, (node) => node.assign(2n, 'stand-by'));
      await cluster.crash(2n);
      for (let i = 0; i < 40; i++) await cluster.execute(1n, `SET k${i} ${i}`);
      await cluster.start(2n, 'resume');
      await cluster.when(() => cluster.node(2n).status().counters.snapshotsInstalled === 1);
    },
  );

  test('differs between clusters, so that equal ids at equal addresses do not merge two clusters (M20)', async () => {
    await cluster.three();
    await cluster.execute(1n, 'SET a old');
    const old = nameOf(1n);
    for (const id of [1n, 2n, 3n]) await cluster.crash(id);
    const disk = cluster.process(2n).disk;
    for (const id of [1n, 2n, 3n]) cluster.wipe(id);
    await cluster.three();
    await cluster.execute(1n, 'SET a new');
    expect(nameOf(1n)).not.toBe(old);
    // One of the old disks comes back.
    await cluster.crash(2n);
    cluster.process(2n).disk = disk;
    await cluster.start(2n, 'resume');
    await cluster.crash(3n);
    await cluster.run(2_000);
    expect(leads(2n)).toBe(false);
    expect(cluster.node(2n).status().leader).toBeUndefined();
    expect(nameOf(2n)).toBe(old);
    await cluster.start(3n, 'resume');
    // The first leader may step down again before the other node has reconnected to it.
    await cluster.run(2_000);
    await cluster.when(() => leads(1n) || leads(3n));
    expect((await cluster.execute(leads(1n) ? 1n : 3n, 'SELECT a')).rows).toBe('new');
  });

  test('is stored once for snapshots that are taken and received at the same time', async () => {
    const random = new SeededRandom(1);
    const disk = new SimulatedDisk({ random }).mount();
    const otherMembers = {
      last: () => undefined,
      isC: () => false,
      ask: async () => ({ kind: 'unreachable' }) as const,
    };
    const node = {
      options: { id: 1n, disk, random },
      members: [],
      otherMembers,
      consensus: { step: () => undefined },
    } as unknown;
    const cluster = new ClusterName(node as ConstructorParameters<typeof ClusterName>[0], '');
    const name = '0123456789abcdef0123456789abcdef';
    cluster.learn(name);
    await Promise.all([cluster.store(), cluster.store()]);
    expect(await loadClusterName(disk)).toBe(name);
  });
});
