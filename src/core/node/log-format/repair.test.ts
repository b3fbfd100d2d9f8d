import { beforeEach, expect, test } from 'vitest';
import { FormatCluster } from '../../../../test/support/node/format-cluster.ts';
import type { NodeId } from '../../../common/base/index.ts';

let cluster: FormatCluster;

beforeEach(async () => {
  cluster = new FormatCluster();
  await cluster.form();
});

/** Changes an unused byte of the table's page in a node's memory. */
function damage(id: NodeId): void {
  cluster.page(id)[2000] ^= 1;
}

test('followers that a delta does not fit publish nothing, go on storing, and get a snapshot (M33)', async () => {
  damage(2n);
  damage(3n);
  const { applied } = cluster.node(2n).status();
  for (let i = 0; i < 4; i++) await cluster.write();
  await cluster.write('create table fits (v)');
  expect(cluster.process(2n).directory?.find('main')?.published.index).toBe(applied);
  expect(cluster.node(2n).status()).toMatchObject({ applied, stored: applied + 5 });
  expect(cluster.process(2n).warnings.join()).toContain('replica differs');
  await cluster.agree();
  const index = applied + 1;
  const states = [1n, 2n, 3n].map((id) => cluster.node(id).status());
  expect(states.map(({ mismatchIndex }) => mismatchIndex)).toEqual([index, index, index]);
  const mismatch = { index, database: 'main', writer: states[0].address };
  expect(states.map((state) => state.mismatch)).toMatchObject([undefined, mismatch, mismatch]);
  // The snapshot is older than entries that this node has acknowledged, and those have stayed.
  expect(cluster.node(2n).status().snapshotIndex).toBeLessThan(applied + 5);
  expect(await cluster.commands(2n)).toEqual(await cluster.commands(1n));
  await cluster.restart(2n);
  await cluster.write();
  await cluster.agree();
  expect(cluster.node(2n).status().counters.snapshotsInstalled).toBe(0);
});

test('a mismatch outlasts a crash of all nodes, until a backup has followed it (M33)', async () => {
  const ids = [1n, 2n, 3n];
  const afterCrashes = async (): Promise<unknown> => {
    for (const id of ids) await cluster.crash(id);
    for (const id of ids) await cluster.start(id, 'resume');
    return ids.map((id) => cluster.node(id).status().mismatchIndex);
  };
  const backUp = async (takenAfter: number): Promise<void> => {
    const backup = { last: '', problem: '', takenAfter };
    for (const id of ids) cluster.node(id).updateReport({ backup });
    await cluster.run(100);
  };
  damage(2n);
  const index = cluster.node(2n).status().applied + 1;
  await cluster.write();
  await cluster.agree();
  await backUp(index - 1);
  expect(await afterCrashes()).toEqual([index, index, undefined]);
  await backUp(index);
  expect(await afterCrashes()).toEqual([undefined, undefined, undefined]);
});

test('such a follower passes on entries that only it has, when the leader is lost (M33)', async () => {
  await cluster.crash(3n);
  damage(2n);
  await cluster.write();
  await cluster.crash(1n);
  await cluster.start(3n, 'resume');
  await cluster.when(() => cluster.node(2n).status().counters.snapshotsInstalled === 1);
  await cluster.write();
  await cluster.start(1n, 'resume');
  await cluster.agree();
});
