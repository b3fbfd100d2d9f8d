import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { expect, test } from 'vitest';
import type { Database, StatementEvent } from '../../../src/client/index.ts';
import { NO_LOCKS } from '../../../src/common/metrics/index.ts';
import type { FastPath } from '../../../src/common/paths/index.ts';
import { Stack } from '../stack.ts';

/* What the list of activity, traces and metrics show of concurrent transactions. */

const CONCURRENT = { mode: 'concurrent' } as const;
const READ = "SELECT n FROM t -- a comment\nWHERE name = 'secret'";
const SHOWN_READ = 'SELECT n FROM t WHERE name = ?';
const WRITE = 'UPDATE t SET n = n + 1';

interface Scene {
  readonly stack: Stack;
  readonly db: Database;
  /** The same database, in the other application. */
  readonly other: Database;
  /** The lock reasons and conflicts that were traced, each with its SQL. */
  readonly traced: readonly string[];
  /** Returns the state and the lock reason of each entry in the list of activity. */
  listed(): Promise<string[]>;
}

const FAST: FastPath[] = ['application-transaction', 'consensus-transaction'];
const SETTINGS: [string, number, FastPath[]][] = [
  ['on the leader', 0, FAST],
  ['on a follower', 1, FAST],
  ['on the consensus thread', 1, ['consensus-transaction']],
  ['without fast paths', 1, []],
];

function testEverywhere(title: string, run: (scene: Scene) => Promise<void>): void {
  test.each(SETTINGS)(`${title}, %s`, async (_, at, paths) => {
    const stack = await Stack.start(1, false);
    stack.force(paths);
    const [db, other] = [at, 1 - at].map((each) => stack.clients[each].database('app'));
    const traced: string[] = [];
    const trace = (event: unknown): void => {
      const { lockReason, error, sql } = event as StatementEvent;
      const what = lockReason ?? error?.extendedCode;
      if (what !== undefined) traced.push(`${what}: ${sql}`);
    };
    const listed = async (): Promise<string[]> => {
      await stack.sleep(50);
      const { entries } = await stack.clients[0].cluster.activity();
      return entries.map(({ state, lockReason = 'ordinary' }) => `${state} ${lockReason}`);
    };
    subscribe('quorate:statement', trace);
    try {
      await stack.run(db.batch(['CREATE TABLE t(name, n)', "INSERT INTO t VALUES ('secret', 0)"]));
      await stack.run(run({ stack, db, other, traced, listed }));
    } finally {
      unsubscribe('quorate:statement', trace);
    }
    await stack.close();
  });
}

async function countsOf(stack: Stack) {
  return (await stack.leaderReport()).requests.concurrent;
}

testEverywhere('a conflict and the last retry are shown', async (scene) => {
  const { stack, db, other, traced, listed } = scene;
  const lists: string[][] = [];
  await db.transaction(
    async (tx) => {
      await tx.query(READ);
      await tx.execute(WRITE);
      if (lists.push(await listed()) === 1) await other.execute(WRITE);
    },
    { ...CONCURRENT, retries: 1 },
  );
  await db.transaction((tx) => tx.execute(WRITE), CONCURRENT);
  expect(lists).toEqual([[], ['holding last-retry']]);
  expect(traced).toEqual(['SQLITE_BUSY_SNAPSHOT: commit', 'last-retry: begin immediate']);
  const locks = { ...NO_LOCKS, 'last-retry': 1 };
  expect(await countsOf(stack)).toEqual({ open: 0, commits: 1, conflicts: 1, locks });
  const { cluster } = stack.clients[0];
  expect((await cluster.activity()).conflicts).toMatchObject([
    { database: 'app', sql: SHOWN_READ, count: 1 },
  ]);
});

testEverywhere(
  'a reason belongs to one transaction, although write locks are kept',
  async (scene) => {
    const { stack, db, traced, listed } = scene;
    const ordinary = (): Promise<string[]> =>
      db.transaction(async (tx) => {
        await tx.execute(WRITE);
        return await listed();
      });
    await ordinary();
    const tx = await db.transaction('concurrent');
    await tx.execute('CREATE TABLE u(x)');
    expect(await listed()).toEqual(['holding schema']);
    await tx.rollback();
    expect(await ordinary()).toEqual(['holding ordinary']);
    expect(traced).toEqual(['schema: CREATE TABLE u(x)']);
    expect((await countsOf(stack)).locks).toEqual({ ...NO_LOCKS, schema: 1 });
  },
);

testEverywhere('a last retry that changes nothing leaves no reason behind', async (scene) => {
  const { db, other, listed } = scene;
  let runs = 0;
  await db.transaction(
    async (tx) => {
      if (++runs > 1) return;
      await tx.batch([READ, WRITE]);
      await other.execute(WRITE);
    },
    { ...CONCURRENT, retries: 1 },
  );
  expect(runs).toBe(2);
  expect(await db.transaction(listed)).toEqual(['holding ordinary']);
});

testEverywhere('a transaction that waits for the lock midway has its reason', async (scene) => {
  const { db, other, listed } = scene;
  const tx = await db.transaction('concurrent');
  await tx.execute(WRITE);
  const holder = await other.transaction('write');
  const created = tx.execute('CREATE TABLE u(x)');
  expect(await listed()).toEqual(['holding ordinary', 'waiting schema']);
  await holder.rollback();
  await created;
  expect(await listed()).toEqual(['holding schema']);
  await tx.commit();
});

testEverywhere('the metrics and the traces of a hot row agree', async ({ stack, db, traced }) => {
  const add = (): Promise<unknown> =>
    db.transaction((tx) => tx.batch([READ, WRITE]), { ...CONCURRENT, retries: 4 });
  await Promise.all(Array.from({ length: 16 }, add));
  const { commits, conflicts, locks } = await countsOf(stack);
  const tracedAs = (what: string): number => traced.filter((each) => each.startsWith(what)).length;
  expect(locks.contention).toBeGreaterThan(0);
  expect(locks.contention).toBe(tracedAs('contention'));
  expect(conflicts).toBe(tracedAs('SQLITE_BUSY_SNAPSHOT'));
  expect(commits + locks.contention + locks['last-retry']).toBe(16);
});

testEverywhere('BEGIN CONCURRENT on a connection is shown too', async (scene) => {
  const { stack, db, other, traced, listed } = scene;
  const connection = await db.connection();
  for (const sql of ['BEGIN CONCURRENT', READ, WRITE]) await connection.execute(sql);
  expect((await countsOf(stack)).open).toBe(1);
  await other.execute(WRITE);
  await expect(connection.execute('COMMIT')).rejects.toMatchObject({ code: 'SQLITE_BUSY' });
  for (const sql of ['BEGIN CONCURRENT', WRITE, 'CREATE TABLE u(x)']) await connection.execute(sql);
  expect(await listed()).toEqual(['holding schema']);
  for (const sql of ['COMMIT', 'CREATE TEMP TABLE v(x)', 'BEGIN CONCURRENT'])
    await connection.execute(sql);
  expect(await listed()).toEqual(['holding connection-state']);
  await connection.execute('ROLLBACK');
  await connection.close();
  expect(traced).toEqual([
    'SQLITE_BUSY_SNAPSHOT: COMMIT',
    'schema: CREATE TABLE u(x)',
    'connection-state: BEGIN CONCURRENT',
  ]);
  const locks = { ...NO_LOCKS, schema: 1, 'connection-state': 1 };
  expect(await countsOf(stack)).toEqual({ open: 0, commits: 0, conflicts: 1, locks });
  const { conflicts } = await stack.clients[0].cluster.activity();
  expect(conflicts?.map(({ sql }) => sql)).toEqual([SHOWN_READ]);
});

testEverywhere('each statement of a draft counts once in the statistics', async ({ stack, db }) => {
  await db.transaction(async (tx) => {
    for (const sql of [READ, WRITE, READ]) {
      // Statements that are far apart are all sampled.
      await stack.sleep(100);
      await tx.execute(sql);
    }
  }, CONCURRENT);
  const counted = (await stack.statements())
    .filter(({ sql }) => !sql.startsWith('CREATE'))
    .map(({ sql, count }) => `${count} × ${sql}`);
  expect(counted.sort()).toEqual(['1 × UPDATE t SET n = n + ?', `2 × ${SHOWN_READ}`]);
});
