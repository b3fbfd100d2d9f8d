import { afterEach, beforeEach, expect, it } from 'vitest';
import { Cluster, failureOf } from '../../../test/support/node/cluster.ts';
import type { NodeId } from '../../common/base/index.ts';

const MIB = 2 ** 20;
const ROW_BYTES = 40_000;
const INSERT = `insert into t values (randomblob(${ROW_BYTES}))`;
const FULL = { code: 'SQLITE_FULL', outcome: 'rolled-back', retryable: false };

let cluster: Cluster;
beforeEach(() => {
  cluster = new Cluster();
  cluster.sql = true;
});
afterEach(() => cluster.expectNoneStopped());

function resize(id: NodeId, mebibytes: number): void {
  cluster.process(id).diskBytes = mebibytes * MIB;
  cluster.process(id).disk.setCapacity(mebibytes * MIB);
}

async function start(...mebibytes: number[]): Promise<void> {
  for (const [i, size] of mebibytes.entries()) resize(BigInt(i + 1), size);
  await (mebibytes.length === 3 ? cluster.three() : cluster.start(1n, 'bootstrap'));
  await cluster.run(1_500);
  await write('create table t (x)');
}

async function write(sql: string): Promise<void> {
  const { result } = await cluster.execute(1n, sql);
  expect(result.kind === 'failed' ? result.failure.message : result.kind).toBe('done');
}

/** Returns how often the statement has succeeded before it was refused. */
async function fill(sql = INSERT): Promise<number> {
  for (let count = 0; ; count++) {
    const outcome = await cluster.execute(1n, sql);
    if (outcome.result.kind === 'done') continue;
    expect(failureOf(outcome)).toMatchObject(FULL);
    return count;
  }
}

const space = () => cluster.node(1n).status().space;

it('no disk ever runs full under random writes at the limit, and exactly the accepted rows are stored (N10)', async () => {
  await start(16, 16, 16);
  const promised = space()?.availableBytes ?? 0;
  let rows = await fill();
  expect((rows * ROW_BYTES) / promised).toBeCloseTo(1, 1);
  for (let round = 0; round < 4; round++) {
    expect(space()?.refusesWrites).toBe(true);
    const some = (count: number): string =>
      `rowid in (select rowid from t order by random() limit ${count})`;
    for (let i = 0; i < 10; i++)
      await write(`update t set x = randomblob(${ROW_BYTES}) where ${some(2)}`);
    const deleted = 35 + Math.floor(cluster.random.float() * 20);
    await write(`delete from t where ${some(deleted)}`);
    expect(space()?.refusesWrites).toBe(false);
    await cluster.run(cluster.random.float() * 500);
    rows += (await fill()) - deleted;
  }
  expect((await cluster.execute(3n, "select '<' || count(*) || '>' from t")).rows).toContain(
    `<${rows}>`,
  );
  for (const { events } of cluster.processes.values())
    expect(events.filter(({ kind }) => kind === 'disk')).toEqual([]);
});

it('the disks of a majority decide, and only of voters that are up', async () => {
  await start(64, 8, 8);
  expect((await fill()) * ROW_BYTES).toBeLessThan((8 * MIB) / 3);
  resize(2n, 64);
  await cluster.when(() => space()?.refusesWrites === false, 15_000);
  await write(INSERT);
  await cluster.crash(2n);
  await cluster.when(() => space()?.refusesWrites === true);
  expect(await fill()).toBe(0);
});

it('a transaction is refused if the log could not hold it beside a snapshot', async () => {
  await start(16);
  await fill();
  const failure = failureOf(await cluster.execute(1n, `update t set x = randomblob(${ROW_BYTES})`));
  expect(failure).toMatchObject({ ...FULL, message: expect.stringContaining('smaller steps') });
  await write('delete from t where rowid % 2 = 0');
  await write('vacuum');
  await cluster.run(10_000);
  expect(await fill()).toBeGreaterThan(45);
});

it('a scattered DELETE that is refused works in the steps that its error suggests', async () => {
  await start(8);
  await write('create index t_x on t (x)');
  const insert = `insert into t values ${Array(20).fill('(randomblob(900))')}`;
  const inserts = await fill(insert);
  const refusal = failureOf(await cluster.execute(1n, 'delete from t where rowid % 2 = 0'));
  const [, step = '', limit] = /"(DELETE .* LIMIT (\d+)\))"/.exec(refusal?.message ?? '') ?? [];
  for (let left = 10 * inserts; left > 0; left -= Number(limit))
    await write(step.replace('…', 'rowid % 2 = 0'));
  const { rows } = await cluster.execute(1n, "select '<' || count(*) || '>' from t");
  expect(rows).toContain(`<${10 * inserts}>`);
  expect(cluster.process(1n).events.filter(({ kind }) => kind === 'disk')).toEqual([]);
});

it('a DELETE works even if it needs new pages', async () => {
  await start(8);
  await write('create table small as select 1 as x');
  await write(`create trigger audit after delete on small begin ${INSERT}; end`);
  await fill();
  await write('delete from small');
});

it('more data fits if it compresses, also after a restart', async () => {
  await start(16);
  const insert = `insert into t values (zeroblob(${ROW_BYTES}))`;
  for (let i = 0; i < 200; i++) {
    await write(insert);
    await cluster.run(50);
  }
  await cluster.crash(1n);
  await cluster.start(1n, 'resume');
  await cluster.run(1_500);
  await write(insert);
});

it('free pages count as available only if every database has some, on every member', async () => {
  await start(16, 16, 16);
  const other = (sql: string) => cluster.execute(1n, sql, { database: 'other' });
  const available = () =>
    [1n, 2n, 3n].map((id) => cluster.node(id).status().space?.availableBytes ?? 0);
  await other('create table t (x)');
  await fill();
  await write('delete from t where rowid % 3 > 0');
  await cluster.run(35_000);
  expect(Math.max(...available())).toBeLessThan(MIB / 2);
  expect(space()?.refusesWrites).toBe(true);
  expect(failureOf(await other('insert into t values (randomblob(600000))'))).toMatchObject(FULL);
  await write('vacuum');
  await cluster.run(1_500);
  expect(Math.min(...available())).toBeGreaterThan(MIB);
  expect(space()?.refusesWrites).toBe(false);
  expect((await other('insert into t values (randomblob(600000))')).result.kind).toBe('done');
});

it('after other files have taken the space, deleting data and VACUUM end the refusal', async () => {
  await start(32);
  await write('create table old (x)');
  for (let i = 0; i < 30; i++) await write(INSERT);
  for (let i = 0; i < 115; i++) await write(INSERT.replace('into t', 'into old'));
  await cluster.run(10_000);
  resize(1n, 14.5);
  await cluster.run(5_000);
  expect(await fill()).toBe(0);
  await write('delete from old where rowid < 20');
  const tooEarly = failureOf(await cluster.execute(1n, 'vacuum'));
  expect(tooEarly).toMatchObject({ ...FULL, message: expect.stringContaining('delete more data') });
  await write('drop table old');
  await write('vacuum');
  await cluster.run(15_000);
  expect(await fill()).toBeGreaterThan(20);
});

it('a member catches up by snapshot with as much compressible data as its limit allows', async () => {
  cluster.memoryBytes = 2 * MIB;
  await start(16, 16, 16);
  const insert = `insert into t values (zeroblob(${5 * ROW_BYTES}))`;
  while ((await fill(insert)) > 0) await cluster.run(11_000);
  await cluster.crash(3n);
  const { lastIndex } = cluster.node(1n).status();
  const rewrite = `update t set x = randomblob(${5 * ROW_BYTES}) where rowid = 1`;
  while (cluster.node(1n).status().snapshotIndex < lastIndex + 100) await write(rewrite);
  await cluster.start(3n, 'resume');
  await cluster.when(() => cluster.node(3n).status().counters.snapshotsInstalled > 0, 30_000);
  for (let i = 0; i < 20; i++) await write(rewrite);
  await cluster.run(5_000);
  expect(cluster.node(3n).status().applied).toBe(cluster.node(1n).status().commit);
  expect(cluster.process(3n).warnings).toEqual([]);
});
