import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { Cluster } from '../../../test/support/node/cluster.ts';
import type { NodeId } from '../../common/base/index.ts';

const MEGABYTE = 2 ** 20;
const ROWS = 20;

let cluster: Cluster;
beforeEach(async () => {
  cluster = new Cluster();
  cluster.sql = true;
  cluster.memoryBytes = 4 * MEGABYTE;
  cluster.snapshot = { entries: 10, trailing: 0 };
  const first = await cluster.start(1n, 'bootstrap');
  await cluster.when(() => first.isLeader());
  await write('create table t(id integer primary key, x)');
  for (let i = 0; i < ROWS; i++) await write(`insert into t(x) values(randomblob(${MEGABYTE}))`);
  // So that the next snapshot has all of it.
  await cluster.run(1_000);
  for (let i = 0; i < 12; i++) await write(`create table t${i}(x)`);
  await cluster.run(1_000);
});
afterEach(() => cluster.expectNoneStopped());

async function write(sql: string): Promise<void> {
  expect((await cluster.execute(1n, sql)).result.kind).toBe('done');
}

async function contentOf(id: NodeId): Promise<string> {
  const image = await cluster.until(cluster.node(id).image('main'));
  if (image === undefined) throw new Error('there is no database');
  const chunks: Buffer[] = [];
  const read = (async () => {
    for await (const chunk of image.chunks()) chunks.push(Buffer.from(chunk));
  })();
  await cluster.until(read, 60_000);
  return Buffer.concat(chunks).toString('base64');
}

/** Adds a member that gets all data as a snapshot. */
async function join(id: NodeId): Promise<void> {
  const node = await cluster.start(id, 'wait');
  await cluster.until(cluster.node(1n).add(id, cluster.process(id).address));
  await cluster.until(cluster.node(1n).assign(id, 'voter'));
  expect(node.status().counters.snapshotsInstalled).toBeGreaterThan(0);
  await cluster.run(1_000);
}

describe('a new member with less memory than there is data', () => {
  it('keeps the data through a restart, with or without a checkpoint', async () => {
    await join(2n);
    const expected = await contentOf(1n);
    expect(await contentOf(2n)).toBe(expected);
    await cluster.crash(2n);
    await cluster.start(2n, 'resume');
    await cluster.run(1_000);
    expect(await contentOf(2n)).toBe(expected);
    await write('update t set x = randomblob(2000) where id = 3');
    await cluster.run(5_000);
    const changed = await contentOf(1n);
    expect(await contentOf(2n)).toBe(changed);
    expect(cluster.process(2n).disk.names()).toContain('quorate-checkpoint');
    await cluster.crash(2n);
    await cluster.start(2n, 'resume');
    await cluster.run(1_000);
    expect(await contentOf(2n)).toBe(changed);
  });

  it('keeps the data in memory when the disk has space only for the snapshot', async () => {
    cluster.process(2n).disk.setCapacity(1.6 * ROWS * MEGABYTE);
    await join(2n);
    expect(await contentOf(2n)).toBe(await contentOf(1n));
  });
});
