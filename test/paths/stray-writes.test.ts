// Seeded programs that write outside of an open transaction, on simulated time. The oracle is a mirror of the table.
import process from 'node:process';
import { callbackify, promisify } from 'node:util';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Database } from '../../src/client/index.ts';
import {
  quorateErrorOf,
  randomBelow,
  SeededRandom,
  withResolvers,
} from '../../src/common/base/index.ts';
import { Stack } from './stack.ts';

const SEEDS = Number(process.env.STRAY_WRITE_SEEDS ?? 40);

type Write = (sql: string) => Promise<unknown>;
type Callback = (inside: Write) => Promise<void>;

let stack: Stack;
beforeEach(async () => {
  stack = await Stack.start(1, false);
  await stack.run(
    stack.clients[0].database('d').execute('create table log (id integer primary key, name)'),
  );
  await stack.run(stack.sleep(50));
});
afterEach(() => stack.close());

const insert = (name: string): string => `insert into log (name) values ('${name}')`;

/** Reads with the write lock, and so after every write that is still queued. */
async function names(db: Database): Promise<unknown[]> {
  const rows = await stack.run(
    db.transaction((tx) => tx.query('select name from log order by id')),
  );
  return rows.map(({ name }) => name);
}

const TRANSACTIONS: Record<string, (db: Database, run: Callback) => Promise<unknown>> = {
  write: (db, run) => db.transaction((tx) => run((sql) => tx.execute(sql))),
  deferred: (db, run) =>
    db.transaction((tx) => run((sql) => tx.execute(sql)), { mode: 'deferred' }),
};

const WRITES: Record<string, (db: Database, sql: string) => Promise<unknown>> = {
  execute: (db, sql) => db.execute(sql),
  batch: (db, sql) => db.session().batch([sql]),
  key: (db, sql) => db.execute(sql, [], { key: sql }),
  transaction: (db, sql) => db.transaction((tx) => tx.execute(sql)),
  async stream(db, sql) {
    for await (const row of db.stream(`${sql} returning 1 as one`)) expect(row.one).toBe(1);
  },
  script: (db, sql) => db.executeMultiple(sql),
  connection: async (db, sql) => (await db.connection()).execute(sql),
  deferred: (db, sql) => db.transaction((tx) => tx.execute(sql), { mode: 'deferred' }),
};

const TRACEABLE: Record<string, (write: () => Promise<unknown>) => Promise<unknown>> = {
  none: (write) => write(),
  chain: (write) => stack.sleep(1).then(write),
  all: (write) => Promise.all([write(), stack.sleep(1)]),
  race: (write) => Promise.race([write(), stack.sleep(20_000)]),
};

/** No stack trace leads through the others, so the client cannot tell that a callback awaits such a write. */
const HELPERS: typeof TRACEABLE = {
  ...TRACEABLE,
  callback: (write) => promisify(callbackify(write))(),
  timer: (write) =>
    new Promise(
      (resolve, reject) =>
        void stack
          .sleep(1)
          .then(write)
          .then((result) => resolve(result), reject),
    ),
  listeners(write) {
    const result = write();
    result.catch(() => undefined);
    return result;
  },
};

test.each(Array.from({ length: SEEDS }, (_, seed) => seed))('program %i', async (seed) => {
  const random = new SeededRandom(seed);
  const pick = <T>(values: readonly T[]): T => values[randomBelow(random, values.length)];
  stack.force(pick([[], ['application-transaction']]));
  const at = pick([0, 1]);
  const db = stack.clients[at].database('d', { pipelined: pick([true, false]) });
  const kind = pick(Object.keys(TRANSACTIONS));
  const idleMs = pick([0, 200, 3_000, 12_000]);
  // The manual's limit: once the leader has rolled back, the mistake is missed if either transaction is deferred.
  const isMissed = (mode: string): boolean => mode === 'deferred' && idleMs > 3_000;
  const isMistaken = !isMissed(kind) && pick([true, false]);
  const mirror: string[] = [];
  const failed: string[] = [];
  const write = async (role: string): Promise<void> => {
    const way = pick(Object.keys(WRITES).filter((each) => role !== 'awaited' || !isMissed(each)));
    const helper = pick(Object.keys(role === 'awaited' ? TRACEABLE : HELPERS));
    const name = `${role} ${way} ${helper}`;
    try {
      await HELPERS[helper](() => WRITES[way](db, insert(name)));
      mirror.push(name);
    } catch (error) {
      failed.push(name);
      expect.soft(quorateErrorOf(error)?.code, name).toBe('TX_DEADLOCK');
      throw error;
    }
  };
  const locked = withResolvers<void>();
  const others = [
    locked.promise
      .then(() => stack.sleep(pick([0, 1_500])))
      .then(() => write('unrelated'))
      .catch(() => undefined),
  ];
  // Another client's write makes the leader roll back the idle transaction.
  const hasRival = pick([true, false]);
  if (hasRival) {
    const rival = stack.clients[1 - at].database('d');
    others.push(
      locked.promise
        .then(() => rival.execute(insert('rival')))
        .then(() => void mirror.push('rival')),
    );
  }
  const transaction = TRANSACTIONS[kind](db, async (inside) => {
    await inside(insert('inside'));
    locked.resolve();
    others.push(write('unawaited').catch(() => undefined));
    await stack.sleep(idleMs);
    if (isMistaken) await write('awaited');
  });
  const hasCommitted = await stack.run(
    transaction.then(
      () => true,
      () => false,
    ),
  );
  if (hasCommitted) mirror.push('inside');
  await stack.run(Promise.all(others));
  const program = JSON.stringify({ kind, idleMs, hasRival, mirror, failed });
  expect((await names(db)).sort(), program).toEqual(mirror.sort());
  expect(failed, program).toEqual(isMistaken ? [expect.stringMatching(/^awaited/)] : []);
  // The leader may roll back a correct transaction that is idle for longer than its limit.
  if (isMistaken || idleMs <= 3_000) expect(hasCommitted, program).toBe(!isMistaken);
});

test.each(Object.keys(TRACEABLE))(
  'neither a write that waits for a feed nor its retry commits, with helper %s',
  async (helper) => {
    const db = stack.clients[0].database('d');
    const stray = (): Promise<unknown> => HELPERS[helper](() => db.execute(insert('stray')));
    const transfer = db.transaction(async (tx) => {
      await tx.execute(insert('inside'));
      db.changes({ rows: ['log'] })
        .next()
        .catch(() => undefined);
      await stray().catch(stray);
    });
    await expect(stack.run(transfer)).rejects.toMatchObject({
      code: 'TX_DEADLOCK',
      outcome: 'rolled-back',
    });
    await stack.run(stack.sleep(2_000));
    expect(await names(db)).toEqual([]);
  },
);

test('a callback that never ends does not fail the writes of other requests', async () => {
  const db = stack.clients[0].database('d');
  void db.transaction(() => new Promise(() => undefined));
  await stack.run(stack.sleep(100));
  await stack.run(db.execute(insert('other')));
  expect(await names(db)).toEqual(['other']);
});

test.each(['database', 'connection'])(
  'writes on a %s stay in order while the slow callback that has started them ends',
  async (kind) => {
    const db = stack.clients[0].database('d');
    const target = kind === 'database' ? db : await stack.run(db.connection());
    const letters = [...'abcdefghijkl'];
    const writes: Promise<unknown>[] = [];
    const writeAll = async (): Promise<void> => {
      for (const letter of letters) {
        writes.push(target.execute(insert(letter)));
        await Promise.resolve();
      }
    };
    await stack.run(
      db.transaction(async () => {
        await stack.sleep(100);
        void writeAll();
      }),
    );
    await stack.run(Promise.all(writes));
    expect(await names(db)).toEqual(letters);
  },
);
