// What waiting for a write lock costs others, and what is said about the wait, on simulated time.
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Database } from '../../src/client/index.ts';
import { retryTransaction } from '../../src/client/public.ts';
import { Stack } from './stack.ts';

const INSERT = 'insert into t (x) values (1)';
const PATIENT = { idleMs: 60_000 };
let stack: Stack;

beforeEach(async () => {
  stack = await Stack.start(1, false);
  stack.force(['application-transaction']);
});
afterEach(() => stack.close());

async function open(name: string, pipelined = false): Promise<Database> {
  const db = stack.clients[0].database(name, { pipelined });
  await stack.run(
    db.execute('create table t (x, id text primary key default (hex(randomblob(8))))'),
  );
  return db;
}

const times = <T>(count: number, make: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => make(at));
const failureOf = (call: Promise<unknown>): Promise<string> => call.then(() => '', String);
const slowly = (db: Database, ms: number): Promise<unknown> =>
  db.transaction((tx) => tx.execute(INSERT).then(() => stack.sleep(ms)));

test('busy databases leave requests and streams for another one, and for their own holders', async () => {
  const quiet = await open('quiet');
  const busy: Database[] = [];
  for (let at = 0; at < 110; at++) busy.push(await open(`busy-${at}`));
  const holders = await stack.run(Promise.all(busy.map((db) => db.transaction('write', PATIENT))));
  const waiting = busy.flatMap((db, at) =>
    times(at === 0 ? 200 : 8, () => failureOf(db.transaction('write', { timeoutMs: 3_000 }))),
  );
  await stack.run(stack.sleep(100));
  const hasty = { timeoutMs: 1_000 };
  await stack.run(quiet.execute(INSERT, [], hasty));
  await stack.run(quiet.transaction((tx) => tx.execute(INSERT), hasty));
  await stack.run(Promise.all(holders.map((tx) => tx.executeMultiple(INSERT, hasty))));
  for (const failure of await stack.run(Promise.all(waiting)))
    expect(failure).toMatch(/no result within|exceeded its deadline/);
  await stack.run(Promise.all(holders.map((tx) => tx.commit())));
  expect(await stack.run(quiet.query('select * from t'))).toHaveLength(2);
});

test('a transaction or connection that only reads is not queued behind the waiting writes', async () => {
  const db = await open('shop');
  const reading = await stack.run(db.transaction('deferred'));
  const connection = await stack.run(db.connection());
  const holder = await stack.run(db.transaction('write', PATIENT));
  const waiting = Promise.all(times(300, () => db.execute(INSERT)));
  await stack.run(stack.sleep(10));
  for (const reader of [reading, connection]) {
    expect(await stack.run(reader.query('select * from t', [], { timeoutMs: 1_000 }))).toEqual([]);
  }
  await stack.run(reading.commit());
  await stack.run(holder.commit());
  expect(await stack.run(waiting)).toHaveLength(300);
});

test.each([false, true])(
  'a long queue is reported as such until it is through, with pipelined: %s',
  async (pipelined) => {
    const db = await open('shop', pipelined);
    const checkouts = Promise.all(times(45, () => slowly(db, 300)));
    await stack.run(stack.sleep(100));
    const failures = [
      db.transaction('write', { timeoutMs: 5_000 }),
      ...(pipelined ? [] : [db.execute(INSERT, [], { timeoutMs: 5_000 })]),
    ];
    for (const failure of await stack.run(Promise.all(failures.map(failureOf)))) {
      expect(failure).toMatch(/moving, but too slowly.*BEGIN CONCURRENT/);
      expect(failure).not.toMatch(/quorate cancel|call tx.execute/);
    }
    expect(stack.leaderStatus).toMatchObject({
      blockers: undefined,
      longQueues: [{ database: 'shop' }],
    });
    await stack.run(checkouts.then(() => stack.sleep(3_000)));
    expect(stack.leaderStatus.longQueues).toBeUndefined();
  },
);

test('the waiting commits of BEGIN CONCURRENT leave room for the holder and for another database', async () => {
  const [db, quiet] = [await open('shop'), await open('quiet')];
  const holder = await stack.run(db.transaction('write', PATIENT));
  const connections = await stack.run(Promise.all(times(270, () => db.connection())));
  for (const sql of ['begin concurrent', INSERT]) {
    await stack.run(Promise.all(connections.map((connection) => connection.execute(sql))));
  }
  const commits = Promise.all(connections.map((connection) => connection.execute('commit')));
  await stack.run(stack.sleep(10));
  expect(
    await stack.run(quiet.query('pragma user_version', [], { timeoutMs: 1_000 })),
  ).toHaveLength(1);
  await stack.run(holder.commit());
  await stack.run(commits);
  expect(await stack.run(db.query('select * from t'))).toHaveLength(270);
});

test('the wait in the client counts, and a hasty write does not blame a short holder', async () => {
  const db = await open('shop');
  // The 192 that are at the leader pass in two seconds.
  const all = Promise.all(times(800, () => slowly(db, 8)));
  await stack.run(stack.sleep(6_500));
  expect(stack.leaderStatus.longQueues).toMatchObject([{ database: 'shop' }]);
  const hasty = stack.clients[1].database('shop').execute(INSERT, [], { timeoutMs: 5 });
  expect(await stack.run(failureOf(hasty))).toContain('moving, but too slowly');
  await stack.run(all);
});

test('writes that keep timing out after a short wait make a queue long', async () => {
  const db = await open('shop');
  const workers = Promise.all(
    times(5, async () => {
      for (let round = 0; round < 6; round++) await slowly(db, 200);
    }),
  );
  for (let round = 0; round < 9; round++)
    await stack.run(failureOf(db.execute(INSERT, [], { timeoutMs: 600 })));
  expect(stack.leaderStatus.longQueues).toMatchObject([{ database: 'shop' }]);
  await stack.run(workers);
});

test('a long holder is named with the time for which it has had the lock, and leaves no long queue', async () => {
  const db = await open('shop');
  const first = slowly(db, 2_000);
  const holder = await stack.run(db.transaction('write', PATIENT));
  const waiting = Promise.all(times(20, () => db.execute(INSERT)));
  const failure = await stack.run(failureOf(db.execute(INSERT, [], { timeoutMs: 5_000 })));
  expect(failure).toContain('holds the write lock, which it took 5 s ago');
  expect(stack.leaderStatus).toMatchObject({
    blockers: [{ database: 'shop' }],
    longQueues: undefined,
  });
  await stack.run(Promise.all([first, holder.commit(), waiting]));
  expect(stack.leaderStatus).toMatchObject({ blockers: undefined, longQueues: undefined });
});

test('a queue of transactions that show the time names retryTransaction, which ends it', async () => {
  const db = await open('shop');
  const order = (): Promise<unknown> =>
    db.transaction(
      (tx) =>
        tx.query('insert into t (x) values (unixepoch()) returning x').then(() => stack.sleep(300)),
      { mode: 'concurrent' },
    );
  const load = (place: () => Promise<unknown>): Promise<string[]> =>
    stack.run(Promise.all(times(150, (at) => failureOf(stack.sleep(50 * at).then(place)))));
  expect((await load(order)).join()).toMatch(/moving, but too slowly.*retryTransaction/);
  expect(stack.leaderStatus.longQueues).toMatchObject([{ lockReason: 'clock' }]);
  expect(new Set(await load(() => retryTransaction(order)))).toEqual(new Set(['']));
});
