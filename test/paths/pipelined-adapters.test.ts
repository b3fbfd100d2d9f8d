// Only a failed ROLLBACK says that a pipelined transaction has read rows that were never committed (M30). An adapter
// may be pipelined only if this file shows that its library passes that failure on to the application.
import { promisify } from 'node:util';
import knex from 'knex';
import { Kysely, sql } from 'kysely';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { drizzle } from '../../src/adapters/drizzle/index.ts';
import { quorateClient } from '../../src/adapters/knex/index.ts';
import { QuorateDialect } from '../../src/adapters/kysely/index.ts';
import { createClient } from '../../src/adapters/libsql/index.ts';
import { PrismaQuorate } from '../../src/adapters/prisma/index.ts';
import { sqlite3 } from '../../src/adapters/sqlite3/index.ts';
import { typeormDriver } from '../../src/adapters/typeorm/index.ts';
import type { Database } from '../../src/client/index.ts';
import { quorateErrorOf } from '../../src/common/base/index.ts';
import { runnerConnection } from '../support/adapters/typeorm-connection.ts';
import { attempt } from './comparison.ts';
import { Stack } from './stack.ts';

const FOLLOWER = 1;
const PAYMENTS = 'select id from payment';
const REFUSAL = new Error('already paid');

/** Reads `PAYMENTS` in a write transaction, and calls `decide` with the rows before that transaction ends. */
type Reading = (database: Database, decide: (rows: readonly unknown[]) => void) => Promise<unknown>;

const kysely = (database: Database) => new Kysely({ dialect: new QuorateDialect({ database }) });

const PIPELINED: Record<string, Reading> = {
  Drizzle: (database, decide) =>
    drizzle({ database }).transaction(async (tx) => decide(await tx.all(PAYMENTS))),
  'Drizzle without settleOutcomes': (database, decide) =>
    drizzle({ database, settleOutcomes: false }).transaction(async (tx) =>
      decide(await tx.all(PAYMENTS)),
    ),
  Kysely: (database, decide) =>
    kysely(database)
      .transaction()
      .execute(async (tx) => decide((await sql.raw(PAYMENTS).execute(tx)).rows)),
  async "Kysely's startTransaction"(database, decide) {
    const tx = await kysely(database).startTransaction().execute();
    try {
      decide((await sql.raw(PAYMENTS).execute(tx)).rows);
    } finally {
      await tx.rollback().execute();
    }
  },
};

const NOT_PIPELINED: Record<string, Reading> = {
  async Knex(database, decide) {
    const builder = knex({ client: quorateClient({ database }), useNullAsDefault: true });
    await builder
      .transaction(async (tx) => decide(await tx.raw(PAYMENTS)))
      .finally(() => builder.destroy());
  },
  async libSQL(database, decide) {
    const tx = await createClient({ database }).transaction();
    decide((await tx.execute(PAYMENTS)).rows);
  },
  async Prisma(database, decide) {
    const tx = await (await new PrismaQuorate({ database }).connect()).startTransaction();
    decide((await tx.queryRaw({ sql: PAYMENTS, args: [], argTypes: [] })).rows);
  },
  async sqlite3(database, decide) {
    const driver = new (sqlite3({ database }).Database)('shop');
    const all = promisify<string, unknown[]>(driver.all.bind(driver));
    await all('begin immediate');
    decide(await all(PAYMENTS));
  },
  async TypeORM(database, decide) {
    const driver = await runnerConnection(typeormDriver({ database }));
    await driver.runAsync('begin');
    const result = await (await driver.prepareAsync(PAYMENTS)).executeAsync([]);
    decide(await result.getAllAsync());
  },
};

let stack: Stack;
beforeEach(async () => {
  stack = await Stack.start(1, false);
  stack.force(['application-transaction']);
});
afterEach(() => stack.close());

/** Two requests pay the same order. The connection breaks just after the second has seen the first one's payment. */
async function payTwice(read: Reading): Promise<{ error: unknown; payments: number }> {
  const database = stack.clients[FOLLOWER].database('shop', { pipelined: true });
  await database.execute('create table payment (id integer primary key)');
  await stack.sleep(50);
  const blocker = await stack.clients[0].database('shop').transaction('write');
  const first = attempt(database.transaction((tx) => tx.execute('insert into payment values (1)')));
  await stack.sleep(5);
  const second = read(database, (rows) => {
    stack.disconnectApplication(FOLLOWER);
    if (rows.length > 0) throw REFUSAL;
  }).catch((error: unknown) => error);
  // Both are queued by then, although some libraries need a few turns of the event loop to send BEGIN.
  await stack.sleep(2_000);
  await blocker.rollback();
  const [error] = await Promise.all([second, first]);
  return { error, payments: (await database.query(PAYMENTS)).length };
}

test.each(Object.entries(PIPELINED))('%s reports that the payment was lost', async (_, read) => {
  const { error, payments } = await stack.run(payTwice(read));
  expect(payments).toBe(0);
  expect(quorateErrorOf(error)).toMatchObject({ code: 'TX_ABORTED', retryable: true });
});

test.each(Object.entries(NOT_PIPELINED))('%s sees only a committed payment', async (_, read) => {
  expect(await stack.run(payTwice(read))).toEqual({ error: REFUSAL, payments: 1 });
});
