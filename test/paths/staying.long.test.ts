// Transactions that use savepoints, write to FTS5 or grow stay on the application's thread, and can still move (M34).
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { Database, Executor, Transaction } from '../../src/client/index.ts';
import { attempt } from './comparison.ts';
import { Stack, TARGET, type Thread } from './stack.ts';

let stack: Stack;
let db: Database;
/** The threads on which `add` has run. */
let threads: Set<Thread>;

const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1);
const ids = async (from: Executor = db): Promise<unknown[]> =>
  (await from.query('select id from item order by id')).map(({ id }) => id);
const add = (tx: Executor, id: number, bytes = 0) =>
  tx.execute(`insert into item values (?, zeroblob(?)) ${TARGET}`, [id, bytes]);
const fill = async (tx: Executor, count: number): Promise<void> => {
  for (const id of upTo(count)) await add(tx, id, 60_000);
};
const scenario = (name: string, run: () => Promise<void>) =>
  test(name, { timeout: 60_000 }, async () => {
    await stack.run(run());
    expect((await stack.run(db.first('pragma integrity_check')))?.[0]).toBe('ok');
  });

describe.each([
  ['the leader', 0],
  ['a follower', 1],
])('on %s', (_, at) => {
  beforeEach(async () => {
    stack = await Stack.start(1, false);
    stack.force(['application-transaction']);
    db = stack.clients[at].database('shop', { pipelined: true });
    await stack.run(db.execute('create table item (id integer primary key, v)'));
    await stack.run(stack.sleep(50));
    threads = new Set();
    stack.onStep = (thread, sql) => {
      if (sql.includes(TARGET)) threads.add(thread);
    };
  });
  afterEach(() => stack.close());

  scenario('transactions with savepoints and a full-text trigger share an entry', async () => {
    await db.executeMultiple(`
      create virtual table word using fts5 (body);
      create trigger indexed after insert on item begin insert into word (rowid, body) values (new.id, 'new'); end`);
    const before = stack.entriesProposed;
    const nested = async (tx: Transaction, id: number): Promise<void> => {
      await tx.execute('savepoint left_open');
      await add(tx, 100 + id);
      await tx.execute('rollback to left_open');
      await tx.savepoint((inner) => add(inner, id));
    };
    await Promise.all(upTo(20).map((id) => db.transaction((tx) => nested(tx, id))));
    expect(stack.entriesProposed - before).toBe(1);
    expect((await db.query("select rowid from word('new')")).map((row) => row[0])).toEqual(
      upTo(20),
    );
  });

  scenario('a savepoint that was left open does not reach the next transaction', async () => {
    const first = db.transaction((tx) => tx.execute('savepoint a').then(() => add(tx, 1)));
    const second = db.transaction((tx) => tx.execute('rollback to a'));
    await expect(second).rejects.toThrow('no such savepoint');
    await first;
    expect(await ids()).toEqual([1]);
  });

  scenario('moved savepoints restore random values, the schema and an R*Tree (M34)', async () => {
    await db.execute('create virtual table place using rtree (id, x0, x1)');
    await db.transaction(async (tx) => {
      await tx.execute('savepoint a');
      const drawn = await tx.query('insert into item values (1, randomblob(9)) returning *');
      await tx.execute('savepoint b');
      await add(tx, 2);
      await tx.executeMultiple(`
        drop table item; pragma defer_foreign_keys = on;
        insert into place values (1, 0, 1); select * from place; rollback to b`);
      expect(await tx.query('select * from item')).toEqual(drawn);
      expect(await tx.query('select * from place')).toEqual([]);
      expect((await tx.first('pragma defer_foreign_keys'))?.[0]).toBe(1);
      await tx.executeMultiple('savepoint c; release b');
      await expect(tx.execute('release c')).rejects.toThrow('no such savepoint');
      await tx.execute('rollback to a');
      await add(tx, 3);
    });
    expect(await ids()).toEqual([3]);
  });

  scenario('requests keep their order during a move, even if its query is cancelled', async () => {
    await db.transaction(async (tx) => {
      await add(tx, 1);
      await tx.execute('savepoint a');
      await add(tx, 2);
      const abort = new AbortController();
      const { signal } = abort;
      const moving = attempt(tx.query('select length(?)', ['x'.repeat(70_000)], { signal }));
      const later = Promise.all([add(tx, 3), tx.execute('rollback to a'), add(tx, 4)]);
      await stack.sleep(0.05);
      abort.abort();
      expect(await moving).toMatchObject({ code: 'ABORTED' });
      await later;
    });
    expect(await ids()).toEqual([1, 4]);
  });

  scenario('a transaction of 9 MB stays', async () => {
    await db.transaction((tx) => fill(tx, 150));
    expect([...threads]).toEqual(['application']);
    expect(await ids()).toEqual(upTo(150));
  });

  scenario('one that outgrows the thread moves with its savepoints', async () => {
    await db.transaction(async (tx) => {
      for (const id of upTo(40)) {
        await add(tx, id, 60_000);
        await tx.execute(`savepoint s${id}`);
      }
      await tx.execute('rollback to s9');
    });
    expect([...threads]).toEqual(['application', 'sql']);
    expect(await ids()).toEqual(upTo(9));
  });

  scenario('a COMMIT that loses its connection between two parts is rolled back', async () => {
    const tx = await db.transaction('write');
    await fill(tx, 80);
    const committed = attempt(tx.commit());
    await stack.sleep(0.15);
    stack.disconnectApplication(at);
    expect(await committed).toMatchObject({ outcome: 'rolled-back' });
    expect(await ids()).toEqual([]);
  });
});
