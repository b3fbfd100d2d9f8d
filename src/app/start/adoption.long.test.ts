import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import type { World } from '../../../proof/sim/world/world.ts';
import { Copy, formed } from '../../../test/support/migrations/copies.ts';
import type { Database } from '../../client/index.ts';
import {
  adoptHistory,
  defineMigrations,
  HISTORY_TOOLS,
  schemaStatus,
  sqlMigration,
} from '../../migrations/index.ts';
import { migrationsFromFolder } from '../files/migration-files.ts';

const LIMIT_MS = 120_000;
const FIXTURES = 'test/fixtures/migrations';
const FLYWAY =
  'create table flyway_schema_history (installed_rank int, version text, type text, script text, checksum int, success int)';
const SQL = {
  user: 'create table user (id integer primary key)',
  note: 'create table note (id integer primary key)',
  tag: 'create table tag (id integer primary key)',
};

function run(world: World, tell: () => Promise<void>): Promise<void> {
  return world.drive(tell(), LIMIT_MS, 'the story');
}

/** A database that is as this SQL makes it. */
async function holding(sql: string, tell: (world: World) => Promise<void>): Promise<void> {
  const world = await formed(5);
  await run(world, async () => {
    const client = world.client('before');
    await client.database('app').executeMultiple(sql);
    await tell(world);
    await client.close();
  });
}

function adopt(
  world: World,
  migrations: Awaited<ReturnType<typeof migrationsFromFolder>>,
  options = {},
) {
  return adoptHistory(world.client('operator').database('app'), migrations, options);
}

const raw = (transaction: { execute(sql: string): Promise<unknown> }) => ({
  raw: (sql: string) => transaction.execute(sql),
  context: { query: (sql: string) => transaction.execute(sql) },
  schema: {
    createIndex: (name: string) => ({
      on: (table: string) => ({
        column: (column: string) => ({
          execute: () => transaction.execute(`create index ${name} on "${table}" (${column})`),
        }),
      }),
    }),
  },
});

describe('migrations applied by another tool are adopted', () => {
  test.each([
    ['drizzle', 'user_email'],
    ['drizzle-v1', 'user_email'],
    ['prisma', 'User_email_key'],
    ['kysely', 'user_email'],
    ['knex', 'user_email'],
    ['umzug', 'user_email'],
  ] as const)('%s: nothing is executed, and the third migration runs', async (tool, index) => {
    const directory = `${FIXTURES}/${tool}`;
    const migrations = await migrationsFromFolder(`${directory}/migrations`, { handle: raw });
    await holding(readFileSync(`${directory}/database.sql`, 'utf8'), async (world) => {
      const first = await adopt(world, migrations, { reason: 'we move' });
      const { outcome, notes } = first;
      expect([outcome, first.tool, notes]).toEqual(['adopted', tool.replace('-v1', ''), []]);
      expect(first.migrations).toHaveLength(2);
      expect(await adopt(world, migrations)).toMatchObject({ outcome: 'already' });
      const copy = new Copy(world, 'a', migrations);
      await copy.schema.ready();
      const [status] = await schemaStatus(copy.database);
      expect(status).toMatchObject({ version: 3, pending: [] });
      expect(status?.applied.map(({ by }) => by)).toEqual(['a', 'adoption', 'adoption']);
      const [row] = await copy.database.query('select name from sqlite_schema where name = ?', [
        index,
      ]);
      expect(row?.name).toBe(index);
      await copy.schema.close();
    });
  });

  const three = defineMigrations({
    entries: Object.entries(SQL).map(([name, sql], i) => sqlMigration(`00${i + 1}_${name}`, sql)),
  });

  test.each([
    [
      'golang-migrate',
      'create table schema_migrations (version uint64, dirty bool); insert into schema_migrations values (2, 0)',
    ],
    [
      'goose',
      `create table goose_db_version (id integer primary key, version_id integer, is_applied integer, tstamp);
      insert into goose_db_version (version_id, is_applied) values (0, 1), (1, 1), (2, 1), (3, 1), (3, 0)`,
    ],
    [
      'flyway',
      `create table flyway_schema_history (installed_rank int, version text, description text, type text, script text, checksum int, success int);
      insert into flyway_schema_history values (1, '1', '', 'BASELINE', '<< Flyway Baseline >>', null, 1), (2, '2', '', 'SQL', 'V2__note.sql', null, 1), (3, null, '', 'SQL', 'R__view.sql', 7, 1)`,
    ],
  ])('%s, by its documentation', async (tool, table) => {
    await holding(`${SQL.user};${SQL.note};${table}`, async (world) => {
      expect(await adopt(world, three, { dryRun: true })).toMatchObject({
        outcome: 'would-adopt',
        tool,
      });
      expect(await adopt(world, three)).toMatchObject({
        outcome: 'adopted',
        migrations: ['001_user', '002_note'],
      });
      const copy = new Copy(world, 'a', three);
      await copy.schema.ready();
      expect(await copy.database.query('select * from tag')).toEqual([]);
      await copy.schema.close();
    });
  });

  test.each([
    [
      'what was undone or deleted is not applied, whatever became of it later is',
      `(1, '1', 'SQL', 'V1__user.sql', null, 1), (2, '2', 'SQL', 'V2__note.sql', null, 1), (3, '2', 'UNDO_SQL', 'U2__note.sql', null, 1),
       (4, '2', 'SQL', 'V2__note.sql', null, 1), (5, '3', 'SQL', 'V3__tag.sql', null, 1), (6, '3', 'DELETE', 'V3__tag.sql', null, 1)`,
      ['001_user', '002_note'],
    ],
    [
      'a baseline between two versions',
      "(1, '2.5', 'BASELINE', '<< Flyway Baseline >>', null, 1)",
      ['001_user', '002_note'],
    ],
  ])('flyway: %s', async (_name, rows, migrations) => {
    const sql = `${SQL.user};${SQL.note};${FLYWAY}; insert into flyway_schema_history values ${rows}`;
    await holding(sql, async (world) => {
      expect(await adopt(world, three)).toMatchObject({
        outcome: 'adopted',
        migrations,
        notes: [],
      });
    });
  });

  const KNEX = 'create table knex_migrations (id integer primary key, name text)';
  const knex = (...names: string[]): string =>
    `${KNEX}; insert into knex_migrations (name) values ('${names.join("'), ('")}')`;

  test('a skipped migration is applied afterwards', async () => {
    await holding(`${SQL.user};${SQL.tag};${knex('001_user', '003_tag')}`, async (world) => {
      expect(await adopt(world, three)).toMatchObject({ migrations: ['001_user', '003_tag'] });
      expect(await adopt(world, three)).toMatchObject({ outcome: 'already' });
      const copy = new Copy(world, 'a', three);
      await copy.schema.ready();
      expect(await copy.database.query('select * from note')).toEqual([]);
    });
  });

  test("the tool's order is recorded, and needs no proof", async () => {
    const [a, b] = ['a', 'b'].map((name) => `alter table user add ${name}`);
    const entries = [SQL.user, a, b].map((sql, i) => sqlMigration(`${i + 1}_m`, sql));
    await holding(`${SQL.user};${b};${a};${knex('1_m', '3_m', '2_m')}`, async (world) => {
      await adopt(world, defineMigrations({ entries }));
      const copy = new Copy(world, 'a', defineMigrations({ entries }));
      await copy.schema.ready();
      const history = 'select name from __quorate_schema_history order by version';
      expect((await copy.database.query(history)).map(({ name }) => name).join()).toBe(
        '1_m,3_m,2_m',
      );
    });
  });

  test.each([
    ['skipped', 1],
    ['applied after a skipped one', 2],
  ])('a contract that is %s is adopted once it has no kind', async (_, at) => {
    const listed = (kind?: 'contract') => {
      const entries = Object.values(SQL).map((sql, i) => {
        return sqlMigration(`${i + 1}_m`, sql, { kind: i === at ? kind : undefined });
      });
      return defineMigrations({ entries });
    };
    await holding(`${SQL.user};${SQL.tag};${knex('1_m', '3_m')}`, async (world) => {
      await expect(adopt(world, listed('contract'))).rejects.toThrow(
        `remove the kind from ${at + 1}_m until`,
      );
      await adopt(world, listed());
      const copy = new Copy(world, 'a', listed('contract'));
      await copy.schema.up();
      expect(await copy.database.query('select * from note')).toEqual([]);
    });
  });

  test.each([
    ['--at', "(1, '1', 'SQL', 'V1', 5, 1)", SQL.user],
    [
      'update',
      "(1, '1', 'SQL', 'V1', 5, 1), (2, '3', 'SQL', 'V3', 7, 1)",
      `${SQL.user};${SQL.tag}`,
    ],
  ])('flyway: after placeholders were replaced, the advised %s works', async (way, rows, sql) => {
    const entries = Object.values(SQL).map((each, i) => {
      return sqlMigration(`V${i + 1}__m`, each, { origin: { flywayChecksum: 7 } });
    });
    const migrations = defineMigrations({ entries });
    const history = `${FLYWAY}; insert into flyway_schema_history values ${rows}`;
    await holding(`${sql};${history}`, async (world) => {
      const message = await adopt(world, migrations).then(String, String);
      expect(message).toContain(way);
      const [at, update] = [/--at (\S+)/, /(update .*)$/].map((each) => each.exec(message)?.[1]);
      if (update !== undefined) await world.client('tool').database('app').execute(update);
      await adopt(world, migrations, { at });
      const copy = new Copy(world, 'a', migrations);
      await copy.schema.ready();
      expect(await copy.database.query('select * from note, tag')).toEqual([]);
    });
  });

  test('a long history is adopted once, from a table with another name', async () => {
    const names = Array.from({ length: 45 }, (_, i) => `${1000 + i}_m`);
    const many = defineMigrations({ entries: names.map((name) => sqlMigration(name, 'select 1')) });
    const rows = names.slice(0, 40).map((name, i) => `(${i}, '${name}.ts')`);
    const table = 'my "own" table';
    const quoted = '"my ""own"" table"';
    const sql = `create table ${quoted} (id integer, name text); insert into ${quoted} values ${rows.join()}`;
    await holding(sql, async (world) => {
      const options = { from: 'knex', table };
      expect(await adopt(world, many, options)).toMatchObject({ outcome: 'adopted', table });
      expect(await adopt(world, many, options)).toMatchObject({ outcome: 'already' });
      await expect(adopt(world, many, { table })).rejects.toThrow(/also needs the option `from`/);
      await expect(adopt(world, many, { at: '1044_m' })).rejects.toThrow(
        /has 40 applied migrations/,
      );
      const database = world.client('looker').database('app');
      expect(
        await database.query('select action, value, reason from __quorate_schema_audit'),
      ).toEqual([{ action: 'baseline', value: '1039_m', reason: '' }]);
    });
  });

  test('an instance that starts before the adoption fails without harm, and continues after it', async () => {
    const sql = `${SQL.user};${SQL.note};insert into user values (1);
      create table knex_migrations (id int, name text); insert into knex_migrations values (1, '001_user.js'), (2, '002_note.js')`;
    await holding(sql, async (world) => {
      const early = new Copy(world, 'early', three);
      await expect(early.schema.ready()).rejects.toThrow(/already exists/);
      expect(await adopt(world, three)).toMatchObject({ outcome: 'adopted' });
      const copy = new Copy(world, 'a', three);
      await copy.schema.ready();
      // The copy that started too early tries again by itself.
      await world.sleep(10_000);
      await early.schema.ready();
      expect(await early.database.query('select * from user, (select count(*) from tag)')).toEqual([
        expect.objectContaining({ id: 1 }),
      ]);
      await copy.schema.close();
      await early.schema.close();
    });
  });

  test('without a history, the caller can name the last migration that the schema has', async () => {
    await holding(SQL.user, async (world) => {
      await expect(adopt(world, three)).rejects.toMatchObject({ code: 'HISTORY_NOT_FOUND' });
      await expect(adopt(world, three, { at: '009_x' })).rejects.toMatchObject({
        code: 'MIGRATION_UNKNOWN',
      });
      expect(await adopt(world, three, { at: '001_user' })).toMatchObject({
        migrations: ['001_user'],
      });
      await expect(adopt(world, three, { at: '002_note' })).rejects.toMatchObject({
        code: 'BASELINE_REFUSED',
      });
    });
  });
});

describe('an unsuitable history is refused, and nothing is recorded', () => {
  /** Nothing is changed here, so all can be told in one cluster, each with a database of its own. */
  let world: World | undefined;
  let told = 0;

  async function refusing(sql: string, tell: (database: Database) => Promise<void>): Promise<void> {
    world ??= await formed(5);
    const client = world.client('refused');
    told += 1;
    const database = client.database(`refused${told}`);
    await run(world, async () => {
      await database.executeMultiple(sql);
      await tell(database);
      await client.close();
    });
  }

  const kysely = 'create table kysely_migration (name text, timestamp text)';
  const three = defineMigrations({
    entries: Object.entries(SQL).map(([name, sql], i) => sqlMigration(`00${i + 1}_${name}`, sql)),
  });

  test.each([
    [
      'a file is missing',
      `${kysely}; insert into kysely_migration values ('000_lost', '1')`,
      'HISTORY_MISMATCH',
      /000_lost is applied, but is missing from/,
    ],
    ['nothing was applied', kysely, 'HISTORY_NOT_FOUND', /kysely has not applied any migration/],
    [
      'a run was killed',
      `${kysely}; create table kysely_migration_lock (id text, is_locked int); insert into kysely_migration_lock values ('l', 1)`,
      'HISTORY_DIRTY',
      /lock is held/,
    ],
    [
      'two tools',
      `${kysely}; create table knex_migrations (id int, name text)`,
      'HISTORY_AMBIGUOUS',
      /kysely and knex/,
    ],
    [
      'golang-migrate failed',
      'create table schema_migrations (version int, dirty int); insert into schema_migrations values (2, 1)',
      'HISTORY_DIRTY',
      /version 2 is dirty/,
    ],
    [
      'Flyway failed',
      `${FLYWAY}; insert into flyway_schema_history values (1, '1', 'SQL', 'V1__user.sql', 5, 0)`,
      'HISTORY_DIRTY',
      /V1__user.sql failed/,
    ],
    [
      'Flyway failed in a script without a version',
      `${FLYWAY}; insert into flyway_schema_history values (1, '1', 'SQL', 'V1__user.sql', 5, 1), (2, null, 'SQL', 'R__view.sql', 5, 0)`,
      'HISTORY_DIRTY',
      /R__view.sql failed/,
    ],
    [
      'Flyway has applied none of these',
      `${FLYWAY}; insert into flyway_schema_history values (1, '0.9', 'BASELINE', '<< Flyway Baseline >>', null, 1)`,
      'HISTORY_NOT_FOUND',
      /no baseline is needed/,
    ],
    [
      "a table of the name is not the tool's",
      'create table knex_migrations (who text); create table schema_migrations (version text)',
      'HISTORY_NOT_FOUND',
      /no history table of another migration tool/,
    ],
  ])('%s', async (_name, sql, code, text) => {
    await refusing(sql, async (database) => {
      const refused = await adoptHistory(database, three).catch((error: unknown) => error);
      expect(refused).toMatchObject({ code });
      expect(String(refused)).toMatch(text);
      expect(
        await database.query("select 1 from sqlite_schema where name like '__quorate%'"),
      ).toEqual([]);
    });
  });

  test.each([
    [
      'drizzle',
      "update __drizzle_migrations set hash = replace(hash, '8f', '00')",
      /0001_step2\.sql was edited/,
    ],
    [
      'prisma',
      "update _prisma_migrations set checksum = 'other' where finished_at is not null",
      /20260101000000_user.migration\.sql, .*_email.migration\.sql were edited/,
    ],
    [
      'prisma',
      'update _prisma_migrations set finished_at = null',
      /20260101000000_user was started but did not finish/,
    ],
  ])('%s: %s', async (tool, change, text) => {
    const directory = `${FIXTURES}/${tool}`;
    const migrations = await migrationsFromFolder(`${directory}/migrations`);
    const sql = `${readFileSync(`${directory}/database.sql`, 'utf8')};${change}`;
    await refusing(sql, async (database) => {
      await expect(adoptHistory(database, migrations)).rejects.toThrow(text);
    });
  });
});

test.each([
  ['at once', false],
  ['after it has failed', true],
])(
  'a program that already takes part adopts the history through its own database %s, and serves',
  async (_, hasFailed) => {
    const migrations = defineMigrations({
      entries: [sqlMigration('0001_user', SQL.user), sqlMigration('0002_tag', SQL.tag)],
    });
    const history = `${SQL.user}; create table schema_migrations (version uint64, dirty bool);
    insert into schema_migrations values (1, 0)`;
    await holding(history, async (world) => {
      const copy = new Copy(world, 'a', migrations);
      if (hasFailed) {
        await expect(copy.schema.ready()).rejects.toThrow('table user already exists');
      }
      expect(await adoptHistory(copy.database, migrations)).toMatchObject({
        outcome: 'adopted',
        migrations: ['0001_user'],
      });
      await copy.schema.ready();
      expect(copy.schema.reports).toMatchObject([{ version: 2 }]);
    });
  },
);

test('every tool whose history can be read is tested here', () => {
  expect(HISTORY_TOOLS).toEqual([
    'drizzle',
    'prisma',
    'kysely',
    'knex',
    'umzug',
    'golang-migrate',
    'goose',
    'flyway',
  ]);
});
