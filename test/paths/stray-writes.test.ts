// Seeded programs that write outside of an open transaction, on simulated time. The oracle is a mirror of the table.
import process from 'node:process';
import { callbackify, promisify } from 'node:util';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { PrismaQuorate } from '../../src/adapters/prisma/index.ts';
import { sqlite3 } from '../../src/adapters/sqlite3/index.ts';
import type { Database } from '../../src/client/index.ts';
import {
  quorateErrorOf,
  randomBelow,
  SeededRandom,
  withResolvers,
} from '../../src/common/base/index.ts';
import { Stack } from './stack.ts';

const SEEDS = Number(process.env.STRAY_WRITE_SEEDS ?? 40);
const PRISMA_TIMEOUT_MS = 5_000;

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
const prismaQuery = (sql: string) => ({ sql, args: [], argTypes: [] });

/** Reads with the write lock, and so after every write that is still queued. */
async function names(db: Database): Promise<unknown[]> {
  const rows = await stack.run(
    db.transaction((tx) => tx.query('select name from log order by id')),
  );
  return rows.map(({ name }) => name);
}

function sqlite3Connection(database: Database): Write {
  const connection = new (sqlite3({ database }).Database)('d');
  return promisify(
    (sql: string, done: (error: Error | null) => void) => void connection.run(sql, done),
  );
}

const TRANSACTIONS: Record<string, (db: Database, run: Callback) => Promise<unknown>> = {
  write: (db, run) => db.transaction((tx) => run((sql) => tx.execute(sql))),
  deferred: (db, run) =>
    db.transaction((tx) => run((sql) => tx.execute(sql)), { mode: 'deferred' }),
  async sqlite3(db, run) {
    const send = sqlite3Connection(db);
    await send('begin');
    await run(send).catch((error) => send('rollback').then(() => Promise.reject(error)));
    await send('commit');
  },
  async Prisma(database, run) {
    const tx = await (await new PrismaQuorate({ database }).connect()).startTransaction();
    void stack.sleep(PRISMA_TIMEOUT_MS).then(() => tx.rollback());
    await run((sql) => tx.executeRaw(prismaQuery(sql))).catch((error) =>
      tx.rollback().then(() => Promise.reject(error)),
    );
    await tx.commit();
  },
};

const PAUSABLE: Record<string, (db: Database, sql: string) => Promise<unknown>> = {
  execute: (db, sql) => db.execute(sql),
  batch: (db, sql) => db.session().batch([sql]),
  key: (db, sql) => db.execute(sql, [], { key: sql }),
  transaction: (db, sql) => db.transaction((tx) => tx.execute(sql)),
  sqlite3: (db, sql) => sqlite3Connection(db)(sql),
  Prisma: async (database, sql) =>
    (await new PrismaQuorate({ database }).connect()).executeRaw(prismaQuery(sql)),
  async stream(db, sql) {
    for await (const row of db.stream(`${sql} returning 1 as one`)) expect(row.one).toBe(1);
  },
};

const WRITES: typeof PAUSABLE = {
  ...PAUSABLE,
  script: (db, sql) => db.executeMultiple(sql),
  connection: async (db, sql) => (await db.connection()).execute(sql),
  deferred: (db, sql) => db.transaction((tx) => tx.execute(sql), { mode: 'deferred' }),
};

const HELPERS: Record<string, (write: () => Promise<unknown>) => Promise<unknown>> = {
  none: (write) => write(),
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
  const idleMs = pick(kind === 'Prisma' ? [0, 200, 3_000] : [0, 200, 3_000, 7_000]);
  const isMistaken = pick([true, false]);
  const mirror: string[] = [];
  const failed: string[] = [];
  const write = async (role: string): Promise<void> => {
    const way = pick(Object.keys(idleMs > 3_000 ? PAUSABLE : WRITES));
    const helper = pick(Object.keys(HELPERS));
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
  const hasRival = kind !== 'deferred' && pick([true, false]);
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
  if (isMistaken) expect(failed, program).toContainEqual(expect.stringMatching(/^awaited/));
  else expect(failed, program).toEqual([]);
  // The leader may roll back a correct transaction that is idle for longer than its limit.
  if (isMistaken || idleMs <= 3_000) expect(hasCommitted, program).toBe(!isMistaken);
});

test.each(['none', 'callback'])(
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

test('paused writes keep their order and their timeouts', async () => {
  const db = stack.clients[0].database('d');
  const writes: Promise<unknown>[] = [];
  const slow = db.transaction(async () => {
    writes.push(db.execute(insert('late'), [], { timeoutMs: 2_000 }).catch((error) => error));
    for (const name of 'abcd') {
      writes.push(db.execute(insert(name)));
      await stack.sleep(700);
    }
  });
  const [late] = await stack.run(slow.then(() => Promise.all(writes)));
  expect(late).toMatchObject({ code: 'TIMEOUT', outcome: 'rolled-back' });
  expect(await names(db)).toEqual([...'abcd']);
});

test('a callback that never ends does not block its client for ever', async () => {
  const db = stack.clients[0].database('d');
  void db.transaction(() => new Promise(() => undefined));
  await stack.run(stack.sleep(100));
  await expect(stack.run(db.execute(insert('first')))).rejects.toMatchObject({
    code: 'TX_DEADLOCK',
  });
  await stack.run(stack.sleep(1_000).then(() => db.execute(insert('second'))));
  expect(await names(db)).toEqual(['second']);
});
