// A misspelt option would silently have no effect, so everything that takes options refuses it before it does anything.
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { sql } from 'drizzle-orm';
import { expect, test } from 'vitest';
import { quorateConnector } from '../../dist/adapters/db0/index.js';
import { drizzle, migrate } from '../../dist/adapters/drizzle/index.js';
import { quorateClient } from '../../dist/adapters/knex/index.js';
import { mikroOrmDriver, QuorateDialect } from '../../dist/adapters/kysely/index.js';
import { createClient } from '../../dist/adapters/libsql/index.js';
import { PrismaQuorate, prismaClient } from '../../dist/adapters/prisma/index.js';
import { sqlite3 } from '../../dist/adapters/sqlite3/index.js';
import { typeormDriver } from '../../dist/adapters/typeorm/index.js';
import * as quorate from '../../dist/index.js';
import { nodeForFile } from '../../test/support/adapters/test-node.ts';
import { directoryForFile } from '../../test/support/temporary-directory.ts';
import { must } from '../common/base/index.ts';

const { node, access } = await nodeForFile();
const database = node.database('app');
await database.execute('create table payment (cents)');

const PAY = 'insert into payment values (500)';
const pay = async (): Promise<void> => void (await database.execute(PAY));
const migrations = quorate.defineMigrations({ entries: [] });
const BATCH = { table: 'payment', key: 'rowid', rows: 1, run: PAY };
const schema = must(node.database('migrated', { schema: { migrations } }).schema);
const prepared = database.prepare(PAY);
const { cluster, address, id } = node;
const folder = directoryForFile('unknown-options');
writeFileSync(join(folder, '0001_item.sql'), 'create table item (id);');
const withLock = (run: (lock: quorate.Lock) => Promise<unknown>) => database.lock('l', {}, run);
const queue = node.database('jobs').queue('mail');

/** Rethrows the error of a job's handler. */
async function withJob(run: (job: quorate.QueueJob<unknown>) => Promise<void>): Promise<void> {
  const errors: unknown[] = [];
  await queue.add(1);
  await queue.runDue({ attempts: 1, onError: (error) => void errors.push(error) }, run);
  if (errors.length > 0) throw errors[0];
}

/** A key with a dot, or the name of an export, stands for that call in the test of completeness. */
const CALLS: Readonly<Record<string, (misspelt: object) => unknown>> = {
  'Executor.execute': (misspelt) => database.execute(PAY, [], misspelt),
  'execute with a key': (misspelt) => database.execute(PAY, [], { key: 'one', ...misspelt }),
  'Executor.executeMultiple': (misspelt) => database.executeMultiple(PAY, misspelt),
  'Executor.query': (misspelt) => database.query('select 1', [], misspelt),
  'Executor.first': (misspelt) => database.first(PAY, [], misspelt),
  'Executor.stream': (misspelt) => database.stream('select 1', [], misspelt).next(),
  'Database.live': (misspelt) => database.live('select 1', [], misspelt).next(),
  'LocalReader.all': (misspelt) => database.local?.all('select 1', [], misspelt),
  'LocalReader.get': (misspelt) => database.local?.get('select 1', [], misspelt),
  'Prepared.describe': (misspelt) => prepared.describe(misspelt),
  'Prepared.execute': (misspelt) => prepared.execute([], misspelt),
  'Prepared.all': (misspelt) => prepared.all([], misspelt),
  'Prepared.first': (misspelt) => prepared.first([], misspelt),
  'Prepared.stream': (misspelt) => prepared.stream([], misspelt).next(),
  'Executor.batch': (misspelt) => database.batch([PAY], 'write', misspelt),
  'Transactional.transaction': (misspelt) =>
    database.transaction((tx) => tx.execute(PAY), misspelt),
  'a statement of a transaction': (misspelt) =>
    database.transaction((tx) => tx.execute(PAY, [], misspelt)),
  retryTransaction: (misspelt) => quorate.retryTransaction(pay, misspelt),
  'Database.connection': (misspelt) => database.connection(misspelt),
  'Database.changes': (misspelt) => database.changes(misspelt),
  'Database.lock': (misspelt) => database.lock('report', misspelt, pay),
  'Lock.execute': (misspelt) => withLock((lock) => lock.execute(PAY, [], misspelt)),
  'Lock.batch': (misspelt) => withLock((lock) => lock.batch([PAY], misspelt)),
  'Lock.transaction': (misspelt) => withLock((lock) => lock.transaction(pay, misspelt)),
  'Database.once': (misspelt) => database.once('report', { every: '1h', ...misspelt }, pay),
  'Database.queues': (misspelt) => database.queues(misspelt),
  'Queue.add': (misspelt) => queue.add(1, misspelt),
  'Queue.addMany': (misspelt) => queue.addMany([{ data: 1 }], misspelt),
  'Queue.failed': (misspelt) => queue.failed(misspelt),
  'Queue.runDue': (misspelt) => queue.runDue(misspelt, pay),
  'Queue.work': (misspelt) => queue.work(misspelt, pay),
  'QueueJob.complete': (misspelt) => withJob((job) => job.complete({ tx: {}, ...misspelt })),
  'QueueWorker.close': async (misspelt) => {
    const worker = queue.work({}, pay);
    await worker.close(misspelt).finally(() => worker.close());
  },
  'Database.backup': (misspelt) => database.backup('never.db', misspelt),
  'Database.restore': (misspelt) => database.restore('never.db', misspelt),
  'Database.copyTo': (misspelt) => database.copyTo('copy', misspelt),
  'Database.deleteDatabase': (misspelt) => database.deleteDatabase(misspelt),
  'Database.close': (misspelt) => database.close(misspelt),
  'Cluster.databases': (misspelt) => cluster.databases('*', misspelt),
  'Cluster.leader': (misspelt) => cluster.leader(misspelt),
  'Cluster.add': (misspelt) => cluster.add(id, address, misspelt),
  'Cluster.assign': (misspelt) => cluster.assign(id, 'voter', misspelt),
  'Cluster.remove': (misspelt) => cluster.remove(id + 1n, misspelt),
  'Cluster.transfer': (misspelt) => cluster.transfer(id, misspelt),
  'Cluster.describe': (misspelt) => cluster.describe(id, misspelt),
  'Cluster.status': (misspelt) => cluster.status(address, misspelt),
  'Cluster.activity': (misspelt) => cluster.activity(misspelt),
  'Cluster.cancel': (misspelt) => cluster.cancel('1-1', misspelt),
  'Cluster.digest': (misspelt) => cluster.digest(address, 'app', misspelt),
  'Cluster.members': (misspelt) => node.cluster.members(misspelt),
  'Tokens.add': (misspelt) => node.cluster.tokens.add('app', { databases: '*', ...misspelt }),
  'Tokens.add call': (misspelt) => cluster.tokens.add('app', { databases: '*' }, misspelt),
  'Tokens.list': (misspelt) => cluster.tokens.list(misspelt),
  'Tokens.remove': (misspelt) => cluster.tokens.remove('app', misspelt),
  'QuorateNode.ready': (misspelt) => node.ready(misspelt),
  'QuorateNode.close': (misspelt) => node.close(misspelt),
  'QuorateNode.updateCredentials': (misspelt) => node.updateCredentials(misspelt),
  'QuorateNode.database': (misspelt) => node.database('other', misspelt),
  connect: (misspelt) => quorate.connect({ ...access, database: 'app', ...misspelt }),
  startNode: (misspelt) => quorate.startNode({ temporary: true, ...misspelt }),
  openDatabase: (misspelt) => quorate.openDatabase({ name: 'app', ...misspelt }),
  restoreCluster: (misspelt) =>
    quorate.restoreCluster({
      dir: join(folder, 'never'),
      address,
      databases: { app: 'never.db' },
      ...misspelt,
    }),
  forEachDatabase: (misspelt) => quorate.forEachDatabase({ ...access, ...misspelt }, pay),
  'forEachDatabase without a match': (misspelt) =>
    quorate.forEachDatabase({ ...access, databases: 'none-*', ...misspelt }, pay),
  healthChecks: (misspelt) => quorate.healthChecks(node, misspelt),
  'Schema.ready': (misspelt) => schema.ready(misspelt),
  'Schema.watch': (misspelt) => schema.watch(misspelt),
  'Schema.up': (misspelt) => schema.up(misspelt),
  'Schema.wait': (misspelt) => schema.wait(misspelt),
  'Schema.hold': (misspelt) => schema.hold(misspelt),
  'Schema.release': (misspelt) => schema.release(misspelt),
  'Schema.exclude': (misspelt) => schema.exclude('1', misspelt),
  'Schema.include': (misspelt) => schema.include('1', misspelt),
  'Schema.finalize': (misspelt) => schema.finalize('0001', misspelt),
  'Schema.repair': (misspelt) => schema.repair('0001', misspelt),
  'Schema.baseline': (misspelt) => schema.baseline('0001', misspelt),
  schema: (misspelt) => node.database('other', { schema: { migrations, ...misspelt } }),
  'schema.policy': (policy) => node.database('other', { schema: { migrations, policy } }),
  defineMigrations: (misspelt) => quorate.defineMigrations({ entries: [], ...misspelt }),
  changeColumns: (misspelt) => quorate.changeColumns('0001', 't.a to b text', misspelt),
  nodeTask: (misspelt) => quorate.nodeTask('0001', { once: 'node', run: pay, ...misspelt }),
  lintMigrations: (misspelt) => quorate.lintMigrations(migrations, misspelt),
  planMigrations: (misspelt) => quorate.planMigrations(database, [migrations], misspelt),
  preflight: (misspelt) => quorate.preflight(database, [migrations], misspelt),
  sqlMigration: (misspelt) => quorate.sqlMigration('0001', PAY, misspelt),
  batchMigration: (misspelt) => quorate.batchMigration('0001', { ...BATCH, ...misspelt }),
  codeMigration: (misspelt) =>
    quorate.codeMigration('0001', { revision: 1, run: pay, ...misspelt }),
  rebuildTable: (misspelt) =>
    quorate.rebuildTable('0001', { table: 't', create: 'create table t (a)', ...misspelt }),
  migrationsFromFolder: (misspelt) => quorate.migrationsFromFolder('migrations', misspelt),
  adoptHistory: (misspelt) => quorate.adoptHistory(database, migrations, misspelt),
  quorateConnector: (misspelt) => quorateConnector({ database, ...misspelt }),
  drizzle: (misspelt) => drizzle({ database, ...misspelt }),
  'QuorateDrizzle.transaction': (misspelt) => drizzle({ database }).transaction(pay, misspelt),
  'QuorateDrizzle.live': (misspelt) => {
    const db = drizzle({ database });
    return db.live(db.select({ cents: sql`cents` }).from(sql`payment`), misspelt).next();
  },
  migrate: (misspelt) => migrate(drizzle({ database }), { migrationsFolder: folder, ...misspelt }),
  mikroOrmDriver: (misspelt) => mikroOrmDriver(Object, { database, ...misspelt }),
  prismaClient: (misspelt) => prismaClient(Object, { database, ...misspelt }),
  'QuorateDialect.constructor': (misspelt) => new QuorateDialect({ database, ...misspelt }),
  "Kysely's transaction": (transaction) => new QuorateDialect({ database, transaction }),
  quorateClient: (misspelt) => quorateClient({ database, ...misspelt }),
  typeormDriver: (misspelt) => typeormDriver({ database, ...misspelt }),
  createClient: (misspelt) => createClient({ database, ...misspelt }),
  'PrismaQuorate.constructor': (misspelt) => new PrismaQuorate({ database, ...misspelt }),
  sqlite3: (misspelt) => sqlite3({ database, ...misspelt }),
};

/** The calls that are not tried, and why. */
const EXEMPT: Readonly<Record<string, string>> = {
  'prismaClient options': 'they belong to Prisma, which checks them',
  'QuorateError.constructor': 'throwing there would hide the error that is being reported',
  sequelizeOptions: 'it passes them to sqlite3(), and cannot be loaded without Sequelize',
  shutDownOnSignal: 'its optional argument is a server',
  'TemporalPlainDate.toString': 'the type describes a method of Temporal',
};

test('every public call with options is listed here', () => {
  const script = fileURLToPath(
    new URL('../../scripts/check/calls-with-options.js', import.meta.url),
  );
  const calls = execFileSync(process.execPath, [script], { encoding: 'utf8' }).trim().split('\n');
  expect(calls.length).toBeGreaterThan(80);
  expect(calls.filter((name) => !(name in CALLS))).toEqual(Object.keys(EXEMPT).sort());
});

test.each(Object.keys(CALLS))('%s refuses an unknown option', async (name) => {
  await expect(async () => await CALLS[name]({ idempotencyKey: 'one' })).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
    message: expect.stringMatching(/option .*idempotencyKey/),
  });
  expect(await database.query('select * from payment')).toEqual([]);
});

test.each<[string, unknown]>([
  ['the name of a signal', 'SIGTERM'],
  ['an exit code', 0],
  ['an event', new Event('abort')],
  ['an error', Object.assign(new Error('lost'), { code: 'EPIPE' })],
  ["a framework's instance", { prefix: '', addHook: () => undefined }],
])('close works as a handler that gets %s', async (_, argument) => {
  const remote = quorate.connect({ ...access, database: 'app' });
  await Reflect.apply(remote.close, undefined, [argument]);
  await expect(remote.query('select 1')).rejects.toMatchObject({ code: 'CLOSED' });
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
