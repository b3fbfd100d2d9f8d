// A misspelt option would silently have no effect, so everything that takes options refuses it before it does anything.
import { expect, test } from 'vitest';
import { quorateConnector } from '../../dist/adapters/db0/index.js';
import { drizzle } from '../../dist/adapters/drizzle/index.js';
import { quorateClient } from '../../dist/adapters/knex/index.js';
import { QuorateDialect } from '../../dist/adapters/kysely/index.js';
import { createClient } from '../../dist/adapters/libsql/index.js';
import { PrismaQuorate } from '../../dist/adapters/prisma/index.js';
import { sqlite3 } from '../../dist/adapters/sqlite3/index.js';
import { typeormDriver } from '../../dist/adapters/typeorm/index.js';
import * as quorate from '../../dist/index.js';
import { nodeForFile } from '../../test/support/adapters/test-node.ts';

const { node, access } = await nodeForFile();
const database = node.database('app');
await database.execute('create table payment (cents)');

const PAY = 'insert into payment values (500)';
const pay = async (): Promise<void> => void (await database.execute(PAY));
const migrations = quorate.defineMigrations({ entries: [] });
const BATCH = { table: 'payment', key: 'rowid', rows: 1, run: PAY };

const CALLS: Readonly<Record<string, (misspelt: object) => unknown>> = {
  execute: (misspelt) => database.execute(PAY, [], misspelt),
  'execute with a key': (misspelt) => database.execute(PAY, [], { key: 'one', ...misspelt }),
  executeMultiple: (misspelt) => database.executeMultiple(PAY, misspelt),
  query: (misspelt) => database.query('select 1', [], misspelt),
  stream: (misspelt) => database.stream('select 1', [], misspelt).next(),
  live: (misspelt) => database.live('select 1', [], misspelt).next(),
  local: (misspelt) => database.local?.all('select 1', [], misspelt),
  batch: (misspelt) => database.batch([PAY], 'write', misspelt),
  transaction: (misspelt) => database.transaction((tx) => tx.execute(PAY), misspelt),
  'a statement of a transaction': (misspelt) =>
    database.transaction((tx) => tx.execute(PAY, [], misspelt)),
  retryTransaction: (misspelt) => quorate.retryTransaction(pay, misspelt),
  connection: (misspelt) => database.connection(misspelt),
  changes: (misspelt) => database.changes(misspelt),
  lock: (misspelt) => database.lock('report', misspelt, pay),
  once: (misspelt) => database.once('report', { every: '1h', ...misspelt }, pay),
  backup: (misspelt) => database.backup('never.db', misspelt),
  'cluster.members': (misspelt) => node.cluster.members(misspelt),
  'tokens.add': (misspelt) => node.cluster.tokens.add('app', { databases: '*', ...misspelt }),
  'node.database': (misspelt) => node.database('other', misspelt),
  connect: (misspelt) => quorate.connect({ ...access, database: 'app', ...misspelt }),
  schema: (misspelt) => node.database('other', { schema: { migrations, ...misspelt } }),
  'schema.policy': (policy) => node.database('other', { schema: { migrations, policy } }),
  sqlMigration: (misspelt) => quorate.sqlMigration('0001', PAY, misspelt),
  batchMigration: (misspelt) => quorate.batchMigration('0001', { ...BATCH, ...misspelt }),
  codeMigration: (misspelt) =>
    quorate.codeMigration('0001', { revision: 1, run: pay, ...misspelt }),
  rebuildTable: (misspelt) =>
    quorate.rebuildTable('0001', { table: 't', create: 'create table t (a)', ...misspelt }),
  migrationsFromFolder: (misspelt) => quorate.migrationsFromFolder('migrations', misspelt),
  adoptHistory: (misspelt) => quorate.adoptHistory(database, migrations, misspelt),
  db0: (misspelt) => quorateConnector({ database, ...misspelt }),
  Drizzle: (misspelt) => drizzle({ database, ...misspelt }),
  "Drizzle's transaction": (misspelt) => drizzle({ database }).transaction(pay, misspelt),
  Kysely: (misspelt) => new QuorateDialect({ database, ...misspelt }),
  "Kysely's transaction": (transaction) => new QuorateDialect({ database, transaction }),
  Knex: (misspelt) => quorateClient({ database, ...misspelt }),
  TypeORM: (misspelt) => typeormDriver({ database, ...misspelt }),
  libSQL: (misspelt) => createClient({ database, ...misspelt }),
  Prisma: (misspelt) => new PrismaQuorate({ database, ...misspelt }),
  sqlite3: (misspelt) => sqlite3({ database, ...misspelt }),
};

test.each(Object.keys(CALLS))('%s refuses an unknown option', async (name) => {
  await expect(async () => await CALLS[name]({ idempotencyKey: 'one' })).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
    message: expect.stringContaining('has no option idempotencyKey; the valid options are'),
  });
  expect(await database.query('select * from payment')).toEqual([]);
});

test('Drizzle takes the options of its installed version', async () => {
  const logged: string[] = [];
  const logger = { logQuery: (sql: string) => void logged.push(sql) };
  const db = drizzle({ database, schema: {}, casing: 'snake_case', logger, strictDates: true });
  await db.transaction(async (tx) => await tx.run('select 1'), {
    behavior: 'immediate',
    retries: 1,
  });
  expect(logged).toEqual(['select 1']);
});

test('one object can hold the options of a database and of its calls', async () => {
  const options = { consistency: 'linearizable', integers: 'bigint', timeoutMs: 60_000 } as const;
  await using same = node.database('app', options);
  expect(await same.first('select 1 as one', [], options)).toMatchObject({ one: 1n });
});
