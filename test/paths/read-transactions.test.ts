// Read-only transactions that begin on the application's thread or the consensus thread, and keep their snapshot when they move to a reader.
import { afterAll, beforeEach, describe, expect, test } from 'vitest';
import type { Transaction } from '../../src/client/index.ts';
import { LIMITS } from '../../src/common/base/index.ts';
import { Stack, type Thread } from './stack.ts';

const stack = await Stack.start(1, true);
const writer = stack.clients[0].database('app');
await stack.run(writer.executeMultiple('create table counter (n); insert into counter values (0)'));

const READ = 'select n from counter';
const raise = async (): Promise<unknown> =>
  (await writer.first('update counter set n = n + 1 returning n'))?.n;
const read = async (tx: Transaction): Promise<unknown> => (await tx.first(READ))?.n;
const threads = new Set<Thread>();

const MOVES: Record<string, (tx: Transaction) => Promise<unknown>> = {
  'a long query': (tx) =>
    tx.query(
      'with s(i) as (select 1 union all select i + 1 from s limit 20000) select max(i) from s',
    ),
  'a large value': (tx) => tx.query('select zeroblob(100000)'),
  'an error': (tx) => expect(tx.query('select * from missing')).rejects.toThrow('no such table'),
  'a write': (tx) =>
    expect(tx.execute('delete from counter')).rejects.toMatchObject({ code: 'SQLITE_READONLY' }),
  'a batch': (tx) => tx.batch([READ, READ]),
  'a stream': (tx) =>
    tx.stream('select zeroblob(9000) from (values (1), (2), (3), (4), (5))').next(),
  'calls at once': (tx) => Promise.all([read(tx), tx.query('pragma user_version'), read(tx)]),
  'a pause': () => stack.sleep(500),
};

beforeEach(() => {
  threads.clear();
  stack.force(['application-read']);
  stack.onStep = (thread, sql) => void (sql === READ && threads.add(thread));
});
afterAll(() => stack.close());

test.for([0, 1])(
  'a transaction outlasts a demotion of its node after %i queries',
  async (queries) => {
    const n = await stack.run(raise());
    const run = async (tx: Transaction): Promise<unknown> => {
      if (queries > 0) await read(tx);
      stack.setDetached(true);
      await stack.sleep(500);
      return await read(tx).finally(() => stack.setDetached(false));
    };
    expect(
      await stack.run(stack.clients[1].database('app').transaction(run, { mode: 'read' })),
    ).toBe(n);
  },
);

describe.for([
  [0, 'application'],
  [1, 'application'],
  [0, 'consensus'],
  [1, 'consensus'],
] as const)('on node %i, begun on the %s thread', ([at, thread]) => {
  beforeEach(() => stack.force([`${thread}-read`]));
  const db = stack.clients[at].database('app');
  const inTransaction = (run: (tx: Transaction) => Promise<void>): Promise<void> =>
    stack.run(db.transaction(run, { mode: 'read' }));

  test('short queries stay on its thread, and share a snapshot', async () => {
    const n = await stack.run(raise());
    await inTransaction(async (tx) => {
      expect(await read(tx)).toBe(n);
      const newer = await raise();
      expect([(await db.first(READ))?.n, await read(tx)]).toEqual([newer, n]);
    });
    expect([...threads]).toEqual([thread]);
  });

  test.for(Object.keys(MOVES))('the snapshot outlasts a move for %s (M36)', async (cause) => {
    await inTransaction(async (tx) => {
      const n = await read(tx);
      expect(await raise()).toBe((await db.first(READ))?.n);
      await MOVES[cause](tx);
      await raise();
      expect(await read(tx)).toBe(n);
    });
    expect([...threads]).toEqual([thread, 'reader']);
  });

  test.for([0, 500])('the first query chooses the snapshot, after a pause of %i ms', async (ms) => {
    await inTransaction(async (tx) => {
      await stack.sleep(ms);
      const n = await raise();
      await db.query(READ);
      expect(await read(tx)).toBe(n);
    });
  });

  test('the snapshot keeps its schema', async () => {
    await inTransaction(async (tx) => {
      const before = await tx.query('select * from counter');
      await writer.execute(`alter table counter add column added_${thread}_${at}`);
      await stack.sleep(500);
      expect(await tx.query('select * from counter')).toEqual(before);
    });
  });

  test('one that stays open is listed, and an operator can cancel it', async () => {
    const { cluster } = stack.clients[at];
    const listed = async () => (await stack.run(cluster.activity())).entries;
    const tx = await stack.run(db.transaction('read'));
    await stack.run(read(tx));
    expect(await listed()).toEqual([]);
    await stack.run(stack.sleep(1_500));
    const entries = await listed();
    expect(entries).toMatchObject([{ database: 'app', state: 'running' }]);
    if (thread === 'consensus') expect(entries[0].sql).toBe(READ);
    expect(await stack.run(cluster.cancel(entries[0].id))).toBe(true);
    expect(await listed()).toEqual([]);
    await expect(stack.run(read(tx))).rejects.toMatchObject({
      code: 'TX_ABORTED',
      message: expect.stringContaining('cancelled by an operator'),
    });
  });

  test('a forgotten one ends at the time limit of the node', async () => {
    const tx = await stack.run(db.transaction('read'));
    await stack.run(read(tx));
    await stack.run(stack.sleep(LIMITS.transactionTotalMs + 1_000));
    expect((await stack.run(stack.clients[at].cluster.activity())).entries).toEqual([]);
    await expect(stack.run(read(tx))).rejects.toMatchObject({ code: 'TRANSACTION_TOO_LONG' });
  });
});

test('if its database is deleted before the move, it can commit, but reads nothing else', async () => {
  const db = stack.clients[0].database('deleted');
  await stack.run(db.execute('create table counter (n)'));
  const [ending, reading] = await stack.run(
    Promise.all([db.transaction('read'), db.transaction('read')]),
  );
  await stack.run(Promise.all([read(ending), read(reading)]));
  await stack.run(db.deleteDatabase());
  await stack.run(stack.sleep(500));
  await stack.run(ending.commit());
  await expect(stack.run(read(reading))).rejects.toThrow('deleted or replaced');
});

test('one that could not move from the consensus thread runs nothing outside of its snapshot', async () => {
  stack.force(['consensus-read']);
  const db = stack.clients[0].database('replaced');
  await stack.run(db.execute('create table counter (n)'));
  const tx = await stack.run(db.transaction('read'));
  await stack.run(read(tx));
  await stack.run(db.deleteDatabase());
  await stack.run(db.execute('create table counter as select 1 as n'));
  await stack.run(stack.sleep(500));
  await expect(stack.run(read(tx))).rejects.toThrow('deleted or replaced');
});
