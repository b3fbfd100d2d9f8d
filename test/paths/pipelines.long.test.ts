// The promises of pipelined transactions (M30) that do not need random faults, on simulated time.
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { AdapterConnection } from '../../src/adapters/connection/index.ts';
import type { Database, Transaction } from '../../src/client/index.ts';
import { PAGE_SIZE_BYTES } from '../../src/common/base/index.ts';
import { attempt } from './comparison.ts';
import { Stack } from './stack.ts';

let stack: Stack;
let plain: Database;

beforeEach(async () => {
  stack = await Stack.start(1, false, 64 * PAGE_SIZE_BYTES);
  stack.force(['application-transaction']);
  plain = stack.clients[0].database('shop');
  await stack.run(plain.execute('create table item (id integer primary key, v)'));
  await stack.run(stack.sleep(50));
});
afterEach(() => stack.close());

const ids = async (): Promise<unknown[]> =>
  (await plain.query('select id from item order by id')).map(({ id }) => id);
const add = (tx: Transaction, id: number, v: Uint8Array | null = null) =>
  tx.execute('insert into item values (?, ?)', [id, v]);
const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i + 1);

test.each([true, false])(
  'a COMMIT is not queued behind the writes that wait for its lock, with pipelined: %s',
  async (pipelined) => {
    const db = stack.clients[0].database('shop', { pipelined });
    const writes: Promise<unknown>[] = [];
    // The second transaction takes over the write lock that the first one has kept.
    await stack.run(db.transaction((tx) => add(tx, 1)));
    const second = db.transaction(async (tx) => {
      await add(tx, 2);
      for (const id of upTo(300).slice(2)) {
        writes.push(plain.execute('insert into item values (?, null)', [id]));
      }
      await stack.sleep(1);
    });
    await stack.run(second.then(() => Promise.all(writes)));
    expect(await stack.run(ids())).toEqual(upTo(300));
  },
);

test.each([true, false])(
  'a transaction outwaits writeQueueMs, but a single write does not, with pipelined: %s',
  async (pipelined) => {
    const holder = await stack.run(plain.transaction('write', { idleMs: 20_000 }));
    const db = stack.clients[1].database('shop', { pipelined });
    const waiting = Promise.allSettled([
      db.execute('insert into item values (1, null)'),
      db.transaction((tx) => add(tx, 2)),
    ]);
    await stack.run(stack.sleep(12_000).then(() => holder.commit()));
    expect(await stack.run(waiting)).toMatchObject([
      { reason: { code: 'WRITE_QUEUE_TIMEOUT' } },
      { status: 'fulfilled' },
    ]);
  },
);

describe.each([
  ['the leader', 0],
  ['a follower', 1],
])('pipelined transactions on %s', (_, at) => {
  let db: Database;
  beforeEach(() => {
    db = stack.clients[at].database('shop', { pipelined: true });
  });
  const adding = (id: number) => db.transaction((tx) => add(tx, id));
  const scenario = (name: string, run: () => Promise<void>) => test(name, () => stack.run(run()));

  scenario('share a log entry, and each sees those before it with fresh counters', async () => {
    const before = stack.entriesProposed;
    const seen = await Promise.all(
      upTo(20).map((id) =>
        db.transaction(async (tx) => {
          const row = await tx.first(
            'select count(*), last_insert_rowid(), total_changes() from item',
          );
          await add(tx, id);
          return [row?.[0], row?.[1], row?.[2]];
        }),
      ),
    );
    expect(seen).toEqual(upTo(20).map((id) => [id - 1, 0, 0]));
    expect(stack.entriesProposed - before).toBe(1);
    expect(await ids()).toEqual(upTo(20));
  });

  scenario('without the option, each has an entry of its own', async () => {
    const before = stack.entriesProposed;
    const own = stack.clients[at].database('shop');
    await Promise.all(upTo(5).map((id) => own.transaction((tx) => add(tx, id))));
    expect(stack.entriesProposed - before).toBe(5);
  });

  const MISBEHAVIOURS: Record<
    string,
    [run: (tx: Transaction) => Promise<unknown>, isKept: boolean]
  > = {
    throws: [() => Promise.reject(new Error('no')), false],
    'fails a statement': [(tx) => add(tx, 1), false],
    'catches a failed statement': [(tx) => attempt(add(tx, 1)), true],
    'has a large value': [
      (tx) =>
        add(tx, 100, new Uint8Array(200_000)).then(() =>
          tx.execute('delete from item where id = 100'),
        ),
      true,
    ],
    'changes the schema': [(tx) => tx.execute('create table other (v)'), true],
    'uses a savepoint': [(tx) => attempt(tx.savepoint((inner) => add(inner, 2))), true],
    sleeps: [() => stack.sleep(50), true],
    'sleeps and goes on': [
      (tx) => stack.sleep(50).then(() => tx.execute('update item set v = 1')),
      true,
    ],
    'times out': [() => stack.sleep(2_000), false],
    'closes itself': [async (tx) => tx.close(), false],
  };
  for (const [name, [misbehave, isKept]] of Object.entries(MISBEHAVIOURS)) {
    scenario(`one that ${name} changes no other's result`, async () => {
      const odd = (tx: Transaction) => add(tx, 3).then(() => misbehave(tx));
      const results = await Promise.allSettled(
        upTo(5).map((id) => (id === 3 ? db.transaction(odd, { timeoutMs: 1_000 }) : adding(id))),
      );
      const expected = upTo(5).filter((id) => id !== 3 || isKept);
      expect(upTo(5).filter((_, i) => results[i].status === 'fulfilled')).toEqual(expected);
      expect(await ids()).toEqual(expected);
    });
  }

  scenario('a slow one does not hold up the commit of those before it', async () => {
    const first = adding(1);
    await db.transaction(async (tx) => {
      await add(tx, 2);
      await first;
      expect(await ids()).toEqual([1]);
    });
    expect(await ids()).toEqual([1, 2]);
  });

  scenario('a slow one that only reads has nothing left to commit', async () => {
    const before = stack.entriesProposed;
    const slow = (tx: Transaction) => tx.query('select id from item').then(() => stack.sleep(50));
    await Promise.all([adding(1), db.transaction(slow)]);
    expect(stack.entriesProposed - before).toBe(1);
  });

  scenario('the pages of those before it do not count towards its size limit', async () => {
    const filling = (from: number) =>
      db.transaction(async (tx) => {
        for (const id of upTo(40)) await add(tx, from + id, new Uint8Array(3_900));
      });
    await Promise.all([filling(0), filling(40), filling(80)]);
    expect(await ids()).toEqual(upTo(120));
  });

  scenario('the write lock that a slow one leaves behind has fresh counters', async () => {
    const slow = (tx: Transaction) => stack.sleep(50).then(() => tx.rollback());
    await Promise.all([adding(7), db.transaction(slow)]);
    const row = await db.transaction((tx) => tx.first('select last_insert_rowid(), changes()'));
    expect([row?.[0], row?.[1]]).toEqual([0, 0]);
  });

  scenario('one that is aborted or closed says so, and does not invite a retry', async () => {
    const abort = new AbortController();
    const aborting = async (tx: Transaction): Promise<void> => {
      await add(tx, 1);
      abort.abort();
      abort.signal.throwIfAborted();
    };
    expect(await attempt(db.transaction(aborting, { signal: abort.signal }))).toMatchObject({
      code: 'ABORTED',
      retryable: false,
    });
    const closing = (tx: Transaction) =>
      add(tx, 1)
        .then(() => db.close())
        .then(() => add(tx, 2));
    expect(await attempt(db.transaction(closing))).toMatchObject({ code: 'CLOSED' });
  });

  scenario('the option retries covers a rollback that was not confirmed', async () => {
    let runs = 0;
    const first = attempt(adding(1));
    const unlessTaken = async (tx: Transaction): Promise<void> => {
      const rows = await tx.query('select id from item');
      if (++runs === 1) stack.disconnectApplication(at);
      if (rows.length > 0) throw new Error('item 1 exists already');
      await add(tx, 2);
    };
    await db.transaction(unlessTaken, { retries: 1 });
    await first;
    expect(await ids()).toEqual([2]);
  });

  scenario("an adapter's connection can be released after its database is closed", async () => {
    const connection = new AdapterConnection({ database: db, reportsFailedRollback: true });
    await connection.execute('begin', []);
    await connection.execute('select id from item', []);
    await db.close();
    expect(await connection.release()).toMatchObject({ code: 'TRANSACTION_OPEN' });
  });

  scenario('a rollback returns only when what it has read is committed', async () => {
    const first = adding(1);
    const second = await db.transaction('write');
    expect(await second.query('select id from item')).toHaveLength(1);
    expect(plain.local?.all('select id from item')).toEqual([]);
    await second.rollback();
    expect(plain.local?.all('select id from item')).toHaveLength(1);
    await first;
  });

  scenario('an aborted COMMIT has an unknown outcome, and the others are committed', async () => {
    const abort = new AbortController();
    const first = adding(1);
    const last = await db.transaction('write', { signal: abort.signal });
    await add(last, 2);
    const committed = attempt(last.commit());
    await stack.sleep(0.05);
    abort.abort();
    expect(await committed).toMatchObject({ code: 'ABORTED', outcome: 'unknown' });
    await first;
    expect(await ids()).toEqual([1, 2]);
  });

  scenario('all fail if the commit of their pages does, and a rollback says so', async () => {
    const first = attempt(adding(1));
    const second = attempt(
      db.transaction(async (tx) => {
        await tx.query('select id from item');
        stack.disconnectApplication(at);
        throw new Error('item 1 exists already');
      }),
    );
    expect(await second).toMatchObject({
      code: 'TX_ABORTED',
      outcome: 'rolled-back',
      retryable: true,
    });
    expect(await first).toMatchObject({ outcome: expect.stringMatching(/rolled-back|unknown/) });
    expect(await ids()).toEqual([]);
  });

  const SOLITARY: Record<string, (tx: Transaction) => Promise<unknown>> = {
    'are slow': () => stack.sleep(5),
    'need the SQL thread': (tx) => tx.execute('pragma user_version'),
    'roll back': (tx) => tx.rollback(),
  };
  for (const [name, finish] of Object.entries(SOLITARY)) {
    scenario(`those that ${name} are not starved by a long queue of other writers`, async () => {
      const WRITERS = 100;
      let isDone = false;
      let others = 0;
      const endless = async (): Promise<void> => {
        for (; !isDone; others++) await plain.transaction(() => stack.sleep(10));
      };
      const busy = Promise.all(upTo(WRITERS).map(endless));
      const begun: number[] = [];
      const solitary = (id: number) =>
        db.transaction(async (tx) => {
          begun.push(id);
          await add(tx, id);
          await finish(tx);
        });
      await Promise.all(upTo(40).map(solitary)).finally(() => {
        isDone = true;
      });
      expect(others / WRITERS, 'passes through the queue').toBeLessThan(6);
      expect(begun).toEqual(upTo(40));
      await busy;
    });
  }

  scenario('slow ones never hold up another writer with more than two of them', async () => {
    let ended = 0;
    const slow = (id: number) =>
      db.transaction((tx) => add(tx, id).then(() => stack.sleep(100))).then(() => ended++);
    const all = Promise.all(upTo(30).map(slow));
    while (ended < 30) {
      const before = ended;
      await plain.execute('update item set v = 1');
      expect(ended - before).toBeLessThanOrEqual(2);
    }
    await all;
  });

  scenario('a stream of them that never ends does not starve other writers', async () => {
    let isDone = false;
    let id = 1;
    const endless = async (): Promise<void> => {
      while (!isDone) {
        await db.transaction(async (tx) => {
          await add(tx, ++id);
          // A new transaction is always waiting when this one ends.
          if (!isDone) void adding(++id);
          await stack.sleep(2);
        });
      }
    };
    const busy = Promise.all(upTo(30).map(endless));
    await stack.sleep(10);
    await plain.execute('insert into item values (1, null)');
    isDone = true;
    // Thirty of them take 60 ms, so the write has come before the first thirty have ended.
    expect(id).toBeLessThan(60);
    await busy;
  });
});
