import { afterEach, beforeEach, expect, it } from 'vitest';
import { Cluster } from '../../../../test/support/node/cluster.ts';
import { conditionOf } from '../../../common/cluster/index.ts';

const MIB = 2 ** 20;

let cluster: Cluster;
beforeEach(async () => {
  cluster = new Cluster();
  cluster.sql = true;
  cluster.snapshot = { entries: 20, trailing: 1_000 };
  for (const id of [1n, 2n, 3n]) cluster.process(id).diskBytes = 64 * MIB;
});
afterEach(() => cluster.expectNoneStopped());

async function start(): Promise<void> {
  await cluster.three();
  await cluster.execute(1n, 'create table t (id integer primary key, x)');
  for (let id = 0; id < 25; id++) await write(id);
}

async function write(id: number): Promise<void> {
  const sql = `insert or replace into t values (${id % 25}, randomblob(40000))`;
  expect((await cluster.execute(1n, sql)).result.kind).toBe('done');
}

/** Other files take all of the third node's disk, except for `bytes`. */
function leaveFree(bytes: number): void {
  const process = cluster.process(3n);
  process.diskBytes = process.disk.usedBytes + bytes;
  process.disk.setCapacity(process.diskBytes);
}

const condition = () => conditionOf(cluster.node(3n).status());
const diskEvents = () =>
  cluster.process(3n).events.flatMap((event) => (event.kind === 'disk' ? event.state : []));

/** Writes for a while, and returns the conditions that the third node has reported meanwhile. */
async function conditionsDuring(seconds: number): Promise<readonly string[]> {
  const seen = new Set<string>();
  for (let id = 0; id < 4 * seconds; id++) {
    await write(id);
    await cluster.run(250);
    seen.add(condition());
  }
  return [...seen];
}

async function expectFullUntilFreed(): Promise<void> {
  expect(await conditionsDuring(10)).toEqual(['disk-full']);
  expect((await cluster.until(cluster.node(3n).report())).log?.state).toBe('full');
  expect(diskEvents().at(-1)).toBe('full');
  leaveFree(64 * MIB);
  await cluster.when(() => condition() === 'healthy' && diskEvents().at(-1) === 'ok');
}

it.each([0, 300_000, 700_000])(
  'a follower that falls behind with %i free bytes reports a full disk (M31)',
  async (bytes) => {
    await start();
    leaveFree(bytes);
    await conditionsDuring(12);
    await expectFullUntilFreed();
  },
);

it("a follower without space for the leader's snapshot reports a full disk (M31)", async () => {
  cluster.snapshot = { entries: 20, trailing: 2 };
  await start();
  await cluster.crash(3n);
  for (let i = 0; i < 45; i++)
    await cluster.execute(1n, 'insert into t values (null, randomblob(60000))');
  leaveFree(MIB);
  await cluster.start(3n, 'resume');
  await conditionsDuring(3);
  await expectFullUntilFreed();
});

it('a follower that has little space but keeps up is healthy', async () => {
  await start();
  leaveFree(700_000);
  for (let i = 0; i < 20; i++) {
    await cluster.execute(1n, `insert or replace into t values (100, ${i})`);
    await cluster.run(500);
    expect(condition()).toBe('healthy');
  }
  expect(diskEvents()).toEqual([]);
});
