import { afterEach, beforeEach, expect, it } from 'vitest';
import { Cluster } from '../../../../test/support/node/cluster.ts';
import type { NodeId } from '../../../common/base/index.ts';

const MIB = 2 ** 20;
const ROWS = 100;
const ROW_BYTES = 40_000;
const IDS = [1n, 2n, 3n];
/** With this many updates, the log is a third of the data, and many times the usual tail. */
const A_THIRD = 33;

let cluster: Cluster;
beforeEach(() => {
  cluster = new Cluster();
  cluster.sql = true;
  cluster.snapshot = { logBytes: MIB, trailingBytes: MIB / 8, checkpointBytes: MIB / 4 };
});
afterEach(() => cluster.expectNoneStopped());

function resize(id: NodeId, bytes: number): void {
  cluster.process(id).diskBytes = bytes;
  cluster.process(id).disk.setCapacity(bytes);
}

async function write(sql: string, leader = 1n): Promise<void> {
  expect((await cluster.execute(leader, sql)).result).toMatchObject({ kind: 'done' });
}

async function update(count: number, leader = 1n): Promise<void> {
  for (let i = 0; i < count; i++) {
    const id = 1 + Math.floor(cluster.random.float() * ROWS);
    await write(`update t set x = randomblob(${ROW_BYTES}) where rowid = ${id}`, leader);
  }
}

const status = (id: NodeId) => cluster.node(id).status();

/** Returns the size of a node's segments that end before its newest snapshot. */
async function oldLogBytes(id: NodeId): Promise<number> {
  const files = await cluster.process(id).disk.mount().list();
  const isOld = (name: string) => Number(/^\d+-(\d+)$/.exec(name)?.[1]) < status(id).snapshotIndex;
  return files.filter(({ name }) => isOld(name)).reduce((sum, file) => sum + file.sizeBytes, 0);
}

/** Stops the third member, and writes until the others have a snapshot and a long log that it has missed. */
async function missSnapshot(): Promise<void> {
  for (const id of IDS) resize(id, 100 * MIB);
  await cluster.three();
  await write('create table t(x)');
  for (let i = 0; i < ROWS; i++) await write(`insert into t values(randomblob(${ROW_BYTES}))`);
  const before = status(1n).counters.snapshotsTaken;
  while (status(1n).counters.snapshotsTaken === before) await update(1);
  await cluster.run(6_000);
  await cluster.crash(3n);
  await update(A_THIRD);
  const missed = status(1n).commit - A_THIRD / 2;
  while (status(1n).snapshotIndex < missed || status(2n).snapshotIndex < missed) await update(1);
  await cluster.run(6_000);
}

/** Starts the third member, and returns how many snapshots it has needed to catch up. */
async function comeBack(leader = 1n): Promise<number> {
  await cluster.start(3n, 'resume');
  await cluster.when(() => status(3n).applied === status(leader).applied, 30_000);
  const sample = 'select group_concat(hex(substr(x, -4))) from t';
  const { rows } = await cluster.execute(leader, sample);
  expect((await cluster.execute(3n, sample)).rows).toBe(rows);
  return status(3n).counters.snapshotsInstalled;
}

async function expectUsualTail(...ids: NodeId[]): Promise<void> {
  for (const id of ids) expect(await oldLogBytes(id)).toBeLessThanOrEqual(MIB / 8);
}

it('a member that has missed a snapshot gets only the log, which is removed afterwards (N11)', async () => {
  await missSnapshot();
  for (const id of [1n, 2n]) expect(await oldLogBytes(id)).toBeGreaterThan(MIB / 2);
  expect(await comeBack()).toBe(0);
  await cluster.run(6_000);
  await expectUsualTail(1n, 2n);
});

it('a follower that has become the leader has kept that log too', async () => {
  await missSnapshot();
  await cluster.crash(1n);
  expect(await comeBack(2n)).toBe(0);
});

it('the log is still kept after all other members have restarted', async () => {
  await missSnapshot();
  for (const id of [1n, 2n]) await cluster.crash(id);
  for (const id of [1n, 2n]) await cluster.start(id, 'resume');
  await cluster.run(15_000);
  expect(await comeBack(cluster.node(1n).isLeader() ? 1n : 2n)).toBe(0);
});

it('a member that has missed more log than there is data gets a snapshot, and nothing is kept for it', async () => {
  await missSnapshot();
  await update(ROWS);
  await cluster.run(6_000);
  await expectUsualTail(1n, 2n);
  expect(await comeBack()).toBe(1);
});

it('the log goes when other programs fill the disk, before a write waits or fails', async () => {
  await missSnapshot();
  for (const id of [1n, 2n]) resize(id, 17 * MIB);
  await cluster.run(5_000);
  await expectUsualTail(1n, 2n);
  await update(A_THIRD);
  for (const { events } of cluster.processes.values())
    expect(events.filter(({ kind }) => kind === 'disk')).toEqual([]);
});

it('a disk that is full without warning gets the space of that log, and needs no snapshot for it', async () => {
  await missSnapshot();
  const { disk } = cluster.process(2n);
  const { snapshotsTaken } = status(2n).counters;
  disk.setCapacity(disk.usedBytes);
  await update(5);
  await expectUsualTail(2n);
  expect(status(2n).counters.snapshotsTaken).toBe(snapshotsTaken);
});

it('a scrub removes that log, since it has deleted data (M28)', async () => {
  await missSnapshot();
  const index = status(1n).commit;
  for (const id of [1n, 2n]) {
    while ((await cluster.until(cluster.node(id).scrub(index))) !== '') await cluster.run(100);
    expect(await oldLogBytes(id)).toBe(0);
  }
  expect(await comeBack()).toBe(1);
});

it('the option `trailing` is the most that is kept', async () => {
  cluster.snapshot = { ...cluster.snapshot, trailing: 1000 };
  await missSnapshot();
  await expectUsualTail(1n, 2n);
  expect(await comeBack()).toBe(1);
});
