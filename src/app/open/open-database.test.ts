import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { sql } from 'drizzle-orm';
import createKnex from 'knex';
import { Kysely, sql as kyselySql } from 'kysely';
import { afterEach, beforeEach, expect, expectTypeOf, test, vi } from 'vitest';
import { quorateConnector } from '../../../dist/adapters/db0/index.js';
import { drizzle } from '../../../dist/adapters/drizzle/index.js';
import { quorateClient } from '../../../dist/adapters/knex/index.js';
import { QuorateDialect } from '../../../dist/adapters/kysely/index.js';
import { createClient } from '../../../dist/adapters/libsql/index.js';
import { PrismaQuorate } from '../../../dist/adapters/prisma/index.js';
import { schemaAccess } from '../../../dist/client/index.js';
import { type Database, openDatabase, type PlainRow, startNode } from '../../../dist/index.js';
import { longTest } from '../../../test/support/long-test.ts';
import { freePort } from '../../../test/support/processes/processes.ts';
import { directoryForFile, directoryForTest } from '../../../test/support/temporary-directory.ts';

const migrations = join(directoryForFile('open'), 'migrations');
mkdirSync(migrations);
writeFileSync(join(migrations, '0001_item.sql'), 'CREATE TABLE item (name TEXT);');
const SHOP = { name: 'shop', migrations };
const ADD = "insert into item values ('lamp')";

function setVariables(variables: Readonly<Record<string, string | undefined>>): void {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
}

beforeEach(() => {
  setVariables({ NODE_ENV: 'test' });
  vi.spyOn(console, 'error').mockImplementation(() => undefined);
});

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

test('all calls and copies get one handle, and the node ends with the last database', async () => {
  const bundle = await import(new URL('../../../dist/app/quorate.js', import.meta.url).href);
  const [shop, same, other] = await Promise.all([
    openDatabase(SHOP),
    bundle.openDatabase(SHOP),
    openDatabase({ name: 'other' }),
  ]);
  expect(same).toBe(shop);
  await shop.execute(ADD);
  await expect(openDatabase({ name: 'shop' })).rejects.toThrow('already open with the options');
  void shop.close();
  expect(await shop.readiness()).toMatchObject({ state: 'not-ready' });
  const reopened = await openDatabase(SHOP);
  expect(await reopened.query('select name from item')).toHaveLength(1);
  await Promise.all([shop.close(), reopened.close(), other.close()]);
  await using fresh = await openDatabase(SHOP);
  expect(await fresh.query('select name from item')).toEqual([]);
  expect(await fresh.readiness()).toMatchObject({ state: 'serving' });
});

test('a failed migration fails only its own database, and the next call tries again', async () => {
  const broken = { name: 'broken', migrations: directoryForTest('broken') };
  const file = join(broken.migrations, '0001_item.sql');
  writeFileSync(file, 'ALTER TABLE missing ADD name;');
  const refused = expect(openDatabase(broken)).rejects.toThrow('missing');
  await using shop = await openDatabase(SHOP);
  await refused;
  expect(await shop.readiness()).toMatchObject({ state: 'serving' });
  writeFileSync(file, 'CREATE TABLE item (name TEXT);');
  await using fixed = await openDatabase(broken);
  expect(await fixed.execute(ADD)).toMatchObject({ rowsAffected: 1 });
});

test.for([undefined, 'production', 'staging'])(
  'NODE_ENV=%s alone is refused, with the lines to set',
  async (NODE_ENV) => {
    setVariables({ NODE_ENV });
    await expect(openDatabase(SHOP)).rejects.toThrow(
      /NODE_ENV=development.*QUORATE_PEERS=.*QUORATE_SERVERS=/s,
    );
  },
);

longTest('data and backups may lie beside a build of Next.js, but not inside it', async () => {
  const project = directoryForTest('project');
  const inside = join(project, '.next/standalone');
  mkdirSync(inside, { recursive: true });
  for (const file of ['BUILD_ID', 'required-server-files.json'])
    writeFileSync(join(project, '.next', file), '');
  const address = `127.0.0.1:${await freePort()}`;
  const beside = {
    QUORATE_ADDRESS: address,
    QUORATE_PEERS: address,
    QUORATE_DIR: join(project, 'data'),
    QUORATE_BACKUP_EVERY: '1h',
    QUORATE_BACKUP_TO: join(project, 'backups'),
  };
  for (const name of ['QUORATE_DIR', 'QUORATE_BACKUP_TO']) {
    setVariables({ ...beside, [name]: join(inside, 'files') });
    await expect(openDatabase(SHOP)).rejects.toThrow(`Set ${name} to an absolute path outside`);
  }
  expect(readdirSync(inside)).toEqual([]);
  setVariables(beside);
  await using shop = await openDatabase(SHOP);
  expect(await shop.execute(ADD)).toMatchObject({ rowsAffected: 1 });
});

test.for(['QUORATE_DIR', 'QUORATE_ADDRESS', 'QUORATE_PEERS'])(
  'a member without %s is refused, even in development',
  async (name) => {
    const dir = directoryForTest('member');
    const address = '127.0.0.1:1';
    setVariables({
      NODE_ENV: 'development',
      QUORATE_DIR: dir,
      QUORATE_ADDRESS: address,
      QUORATE_PEERS: address,
      [name]: '',
    });
    await expect(openDatabase(SHOP)).rejects.toThrow(`${name} is not`);
    expect(readdirSync(dir)).toEqual([]);
  },
);

test.for([
  ['shop', 'the argument must be an object'],
  [{}, 'name must be'],
  [{ name: 'shop', dir: 'data' }, 'no option dir'],
  [{ name: 'shop', migrations: {} }, 'the path of a folder'],
  [{ name: 'shop', consistency: 'strong' }, 'consistency'],
  [{ name: 'shop', dates: 'utc' }, 'dates must be'],
  [{ name: 'shop', local: 'yes' }, 'local must be true or false'],
  [{ ...SHOP, release: 7 }, 'release'],
] as const)('%j is refused', async ([options, message]) => {
  await expect(Reflect.apply(openDatabase, undefined, [options])).rejects.toThrow(message);
});

test('it takes the options of a database', async () => {
  const options = {
    dates: 'sqlite',
    integers: 'bigint',
    timeoutMs: 60_000,
    readFrom: 'any',
  } as const;
  await using database = await openDatabase({
    ...SHOP,
    ...options,
    rows: 'plain',
    pipelined: true,
  });
  await database.execute(ADD);
  const rows = await database.query('select count(*) as items, ? as at from item', [new Date(0)]);
  expectTypeOf(rows).toEqualTypeOf<PlainRow[]>();
  expect(rows).toStrictEqual([{ items: 1n, at: '1970-01-01 00:00:00' }]);
  expect(schemaAccess(database).defaults).toMatchObject({ ...options, pipelined: true });
});

test('QUORATE_CONSISTENCY overrides the option', async () => {
  setVariables({ QUORATE_CONSISTENCY: 'linearizable' });
  await using database = await openDatabase({ name: 'shop', consistency: 'lease' });
  expect(schemaAccess(database).defaults.consistency).toBe('linearizable');
});

test('a build of Next.js opens nothing, and its queries say what to do', async () => {
  const dir = directoryForTest('build');
  setVariables({ NEXT_PHASE: 'phase-production-build', QUORATE_DIR: dir });
  await using database = await openDatabase(SHOP);
  await expect(database.query('select 1')).rejects.toThrow('await connection()');
  await expect(database.transaction((tx) => tx.execute(ADD))).rejects.toThrow('await connection()');
  await expect(createClient({ database }).execute(ADD)).rejects.toThrow('await connection()');
  expect(readdirSync(dir)).toEqual([]);
});

const WRITES: Record<
  string,
  (options: { database: Database; settleOutcomes?: boolean }) => unknown
> = {
  db0: (options) => quorateConnector(options).exec(ADD),
  drizzle: (options) => drizzle(options).run(ADD),
  async knex(options) {
    const knex = createKnex({ client: quorateClient(options) });
    await knex.raw(ADD);
    await knex.destroy();
  },
  kysely: (options) =>
    kyselySql.raw(ADD).execute(new Kysely({ dialect: new QuorateDialect(options) })),
  libsql: (options) => createClient(options).execute(ADD),
  prisma: async (options) =>
    (await new PrismaQuorate(options).connect()).executeRaw({ sql: ADD, args: [], argTypes: [] }),
};

test.for(Object.keys(WRITES))('%s settles outcomes unless it is told not to', async (adapter) => {
  await using node = await startNode({ temporary: true });
  const database = node.database('shop');
  await database.execute('create table item (name)');
  const markers = () => database.query("select 1 from pragma_table_info('__quorate_key_marker')");
  await WRITES[adapter]({ database, settleOutcomes: false });
  expect(await markers()).toEqual([]);
  await WRITES[adapter]({ database });
  expect(await markers()).not.toEqual([]);
});

test('Drizzle refuses a bare Date, unless it has the defaults of a driver', async () => {
  await using database = await openDatabase(SHOP);
  const query = sql`select ${new Date(7)} as at`;
  await expect(async () => await drizzle({ database }).all(query)).rejects.toThrow();
  expect(await drizzle({ database, driverDefaults: true }).all(query)).toEqual([{ at: 7 }]);
  expect(await drizzle({ database, strictDates: false }).all(query)).toEqual([{ at: 7 }]);
});

test('it takes the options of migrationsFromFolder', async () => {
  const folder = directoryForTest('gaps');
  writeFileSync(join(folder, '0001_item.sql'), 'CREATE TABLE item (name TEXT);');
  writeFileSync(join(folder, '0003_lamp.sql'), 'INSERT INTO item VALUES ("lamp");');
  const options = { name: 'old', migrations: folder };
  await expect(openDatabase(options)).rejects.toMatchObject({ code: 'MIGRATION_GAP' });
  await using database = await openDatabase({ ...options, gaps: true, lenientUntil: '0003_lamp' });
  expect(await database.query('select name from item')).toEqual([{ name: 'lamp' }]);
  expect(await openDatabase({ lenientUntil: '0003_lamp', gaps: true, ...options })).toBe(database);
});
