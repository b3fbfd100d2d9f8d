import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, type TestContext, test } from 'vitest';
import {
  connect,
  type Database,
  defineMigrations,
  type QuorateNode,
  sqlMigration,
  startNode,
} from '../../../dist/index.js';
import { freePort } from '../../support/processes/processes.ts';
import { PATIENT } from '../../support/processes/three-nodes.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

const QUOTA = 40;
const FULL = {
  code: 'SQLITE_FULL',
  retryable: false,
  outcome: 'rolled-back',
  message: expect.stringContaining('limits.databasePages'),
};
/** Small enough for every fast path, and takes about a page. */
const INSERT = 'insert into t values (randomblob(3000))';
const root = directoryForFile('quota');
let leader: QuorateNode;
let follower: QuorateNode;
let databases = 0;

const CLIENTS = {
  leader: (name: string) => leader.database(name),
  follower: (name: string) => follower.database(name),
  connect: (database: string) => connect({ servers: [leader.address], database }),
};

/** Ways to insert two rows atomically. */
const WRITES: Record<string, (db: Database) => Promise<unknown>> = {
  statement: (db) => db.execute(`${INSERT}, (randomblob(3000))`),
  batch: (db) => db.batch([INSERT, INSERT]),
  transaction: (db) =>
    db.transaction(async (tx) => [await tx.execute(INSERT), await tx.execute(INSERT)]),
  'deferred transaction': (db) =>
    db.transaction(
      async (tx) => [
        await tx.query('select 1 from t'),
        await tx.execute(INSERT),
        await tx.execute(INSERT),
      ],
      { mode: 'deferred' },
    ),
  'transaction that moves to the SQL thread': (db) =>
    db.transaction(async (tx) => [
      await tx.execute(INSERT),
      await tx.execute(INSERT),
      await tx.query('pragma user_version'),
    ]),
};

const pagesOf = async (db: Database) => Number((await db.first('pragma page_count'))?.page_count);
const rowsOf = async (db: Database) => Number((await db.first('select count(*) as n from t'))?.n);

beforeAll(async () => {
  const options = { dir: join(root, '1'), address: `127.0.0.1:${await freePort()}` };
  const unlimited = await startNode({ ...options, ...PATIENT });
  for (const name of Object.keys(CLIENTS)) {
    const db = unlimited.database(`over-${name}`);
    await db.batch(['create table t (x)', ...Array(2 * QUOTA).fill(INSERT)]);
  }
  await unlimited.close();
  const limits = { databasePages: QUOTA };
  leader = await startNode({ ...options, limits });
  await leader.ready();
  const address = `127.0.0.1:${await freePort()}`;
  follower = await startNode({
    dir: join(root, '2'),
    address,
    join: [leader.address],
    limits,
    threads: false,
  });
  await follower.ready();
});

afterAll(async () => {
  await follower.close({ handover: false });
  await leader.close({ handover: false });
});

describe.each(Object.entries(CLIENTS))('through %s', (client, open) => {
  test.each(Object.entries(WRITES))(
    'a %s stops at the quota, and works again after a delete',
    async (_, write) => {
      const db = open(`tenant-${++databases}`);
      await db.execute('create table t (x)');
      let written = 0;
      const fill = async () => {
        for (; written < QUOTA; written++) await write(db);
      };
      await expect(fill()).rejects.toMatchObject(FULL);
      expect(await rowsOf(db)).toBe(2 * written);
      expect([QUOTA - 1, QUOTA]).toContain(await pagesOf(db));
      await db.execute('delete from t where rowid <= 10');
      await write(db);
      expect(await db.query('pragma integrity_check')).toEqual([{ integrity_check: 'ok' }]);
      await db.close();
    },
  );

  test('temporary tables take from the quota until they are dropped', async () => {
    const db = open(`tenant-${++databases}`);
    await db.execute('create table t (x)');
    await WRITES.transaction(db);
    const connection = await db.connection();
    await connection.execute('create temp table t (x)');
    const fill = async () => {
      for (let i = 0; i < 2 * QUOTA; i++) await connection.execute(INSERT);
    };
    await expect(fill()).rejects.toMatchObject(FULL);
    for (const write of Object.values(WRITES)) await expect(write(db)).rejects.toMatchObject(FULL);
    await connection.execute('drop table temp.t');
    for (const write of Object.values(WRITES)) await write(db);
    await connection.close();
    await db.close();
  });

  test('a database above the quota can be read, changed and shrunk, but does not grow', async () => {
    const db = open(`over-${client}`);
    for (const write of Object.values(WRITES)) await expect(write(db)).rejects.toMatchObject(FULL);
    expect(await rowsOf(db)).toBe(2 * QUOTA);
    await db.transaction((tx) => tx.execute('update t set x = zeroblob(3000) where rowid > 70'));
    await db.transaction((tx) => tx.execute('delete from t where rowid > 60'));
    await db.execute('vacuum');
    expect(await pagesOf(db)).toBe(62);
    await expect(WRITES.transaction(db)).rejects.toMatchObject(FULL);
    await db.execute('delete from t where rowid > 10');
    await db.execute('vacuum');
    await WRITES.transaction(db);
    expect(await pagesOf(db)).toBe(14);
    await db.close();
  });
});

test('of writes that are committed together, only those that need more pages fail', async () => {
  const db = leader.database('together');
  await db.executeMultiple(
    'create table t (x); create table counter (n); insert into counter values (0)',
  );
  const count = 'update counter set n = n + 1';
  const all = Array.from({ length: 4 * QUOTA }, (_, i) => db.execute(i % 2 === 0 ? INSERT : count));
  const refused = (await Promise.allSettled(all)).filter((each) => each.status === 'rejected');
  for (const { reason } of refused) expect(reason).toMatchObject(FULL);
  expect(await db.first('select n from counter')).toEqual({ n: 2 * QUOTA });
  expect(await rowsOf(db)).toBe(2 * QUOTA - refused.length);
  expect(await pagesOf(db)).toBe(QUOTA);
});

test('a transaction above the quota can be rolled back, also after it has moved to the SQL thread', async () => {
  const db = leader.database('rolled-back');
  await db.execute('create table t (x)');
  const tx = await db.transaction('write');
  for (let i = 0; i < QUOTA; i++) await tx.execute(INSERT);
  await tx.query('pragma user_version');
  await tx.rollback();
  await db.execute(INSERT);
  expect([await rowsOf(db), await pagesOf(db)]).toEqual([1, 2]);
});

test('a migration that would exceed the quota fails whole', async () => {
  const sql = 'create table t (x); insert into t values (zeroblob(300000))';
  const migrations = defineMigrations({
    entries: [sqlMigration('0001_large', sql, { kind: 'expand' })],
  });
  const db = leader.database('migrated', { schema: { migrations } });
  await expect(db.schema?.ready()).rejects.toThrow('limits.databasePages');
  const other = CLIENTS.connect('migrated');
  expect(await other.query("select 1 from sqlite_schema where name = 't'")).toEqual([]);
  await other.close();
});

const DISK_FULL = { ...FULL, message: expect.stringContaining('disks are too full') };

const DISK_BYTES = 48 * 1024 * 1024;

async function startOnSmallDisk(context: TestContext) {
  const dir = mkdtempSync(join(root, 'small-'));
  const { status } = spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${DISK_BYTES}`, 'tmpfs', dir]);
  context.skip(status !== 0, 'mounting a small disk needs root');
  context.onTestFinished(() => void execFileSync('umount', ['-l', dir]));
  const node = await startNode({ dir, address: `127.0.0.1:${await freePort()}` });
  context.onTestFinished(() => node.close());
  // The first measurement misses a segment that is being prepared. So the limit rises, to a sixteenth of so small a disk.
  const limit = async () => Number((await node.status()).space?.limitBytes);
  await expect.poll(limit).toBeGreaterThan((0.99 * DISK_BYTES) / 16);
  return node;
}

test('a disk that is too full refuses every kind of write like a quota (N10)', async (context) => {
  const node = await startOnSmallDisk(context);
  const cases = [
    ...Object.values(WRITES).map((write) => ({ write, pipelined: false })),
    { write: WRITES.transaction, pipelined: true },
  ];
  for (const { write, pipelined } of cases) {
    const db = node.database('small', { pipelined });
    await db.execute('create table t (x)');
    let written = 0;
    const fill = async () => {
      for (; written < 1_000; written++) await write(db);
    };
    const writers = Array.from({ length: pipelined ? 8 : 1 }, fill);
    await Promise.all(writers.map((writer) => expect(writer).rejects.toMatchObject(DISK_FULL)));
    expect(await rowsOf(db)).toBe(2 * written);
    const { space } = await node.status();
    expect(space?.refusesWrites).toBe(true);
    expect((4096 * (await pagesOf(db))) / Number(space?.limitBytes)).toBeLessThan(1.1);
    await expect(db.copyTo('copy')).rejects.toMatchObject(DISK_FULL);
    await db.execute('drop table t');
    await db.execute('vacuum');
    await db.close();
  }
});

test('on a full disk, a DELETE works in a batch and with a key, and backups can record their claims (N10)', async (context) => {
  const node = await startOnSmallDisk(context);
  const db = node.database('small');
  const insert = 'insert into t values (randomblob(3000))';
  await db.batch([
    'create table t (x)',
    'create table item as select 1 as id union select 2 union select 3',
    `create trigger audit after delete on item begin ${insert}; end`,
  ]);
  const fill = async (rows: number): Promise<never> => {
    for (;;) await db.batch(Array.from({ length: rows }, () => insert));
  };
  for (const rows of [50, 1]) await expect(fill(rows)).rejects.toMatchObject(DISK_FULL);
  const writes = [
    () => db.batch(['delete from item where id = 1']),
    () => db.execute('delete from item where id = 2', [], { key: 'first key' }),
    () => db.execute('delete from item where id = 3'),
    () => node.database('_quorate-backups').execute('create table claim (x)'),
  ];
  for (const write of writes) await expect(write(), `${write}`).resolves.toBeDefined();
  await expect(db.batch(['insert into t values (randomblob(200000))'])).rejects.toMatchObject(
    DISK_FULL,
  );
  // SQLite does not write the pages that become empty.
  await db.execute('delete from t where rowid > 1');
  expect(await rowsOf(db)).toBe(1);
});
