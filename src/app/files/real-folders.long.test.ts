import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import type { World } from '../../../proof/sim/world/world.ts';
import { Copy, story, undeclared } from '../../../test/support/migrations/copies.ts';
import { directoryForFile } from '../../../test/support/temporary-directory.ts';
import { type Migrations, verifySchema } from '../../migrations/index.ts';
import { lintMigrations } from './check-migrations.ts';
import { migrationsFromFolder } from './migration-files.ts';

/* Folders with the flaws and the past of real projects, applied in a simulated cluster. */

const root = directoryForFile('real');
let made = 0;

function folder(files: Readonly<Record<string, string>>): string {
  const directory = join(root, String(++made));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text);
  }
  return directory;
}

/** Starts an instance and stops it again. Returns 'ready', or its error. */
async function started(world: World, migrations: Migrations, database = 'app'): Promise<string> {
  const { schema } = new Copy(world, `instance-${++made}`, migrations, {}, 'client', database);
  const outcome = await schema.ready().then(
    () => 'ready',
    ({ code, message }) => `${code} ${message}`,
  );
  await schema.close();
  return outcome;
}

test('lenientUntil admits the mistakes of old files, and not those of later ones', async () => {
  const directory = folder({
    '1_tables.sql': 'create table a (id primary key, x); create table b (a references a)',
    '2_dangles.sql':
      'alter table a rename to old; create table a (id primary key, x); drop table old',
    '3_repairs.sql': 'drop table b; create table b (a references a)',
    '4_quotes.sql': 'update a set x = "internal"',
  });
  const [strict, partly, lenient] = await Promise.all(
    [undefined, '3_repairs', '4_quotes'].map((lenientUntil) =>
      migrationsFromFolder(directory, { lenientUntil }),
    ),
  );
  expect(lenient.program.chain(4)).toBe(strict.program.chain(4));
  const linted = [strict, lenient].map((each) => lintMigrations(each).length > 0);
  expect(linted).toEqual([true, false]);
  await story(1, async (world) => {
    expect(await started(world, strict, 'a')).toMatch(/^DANGLING_OBJECT .* lenientUntil/);
    expect(await started(world, partly, 'b')).toMatch(/^MIGRATION_FAILED 4_quotes.* lenientUntil/);
    // The option helps in a database in which the migration has already failed.
    for (const database of ['a', 'b', 'c']) {
      expect(await started(world, lenient, database)).toBe('ready');
    }
  });
  await expect(migrationsFromFolder(directory, { lenientUntil: '4' })).rejects.toThrow(
    /names the migration 4, which is not in this directory; use a name such as 4_quotes/,
  );
});

test('lenientUntil lets a file remove the rows that it names, but not others by a cascade', async () => {
  const seeds = `create table a (id primary key); insert into a values (1), (2), (3);
    create table b (a references a on delete cascade); insert into b values (1)`;
  const outcome = async (sql: string): Promise<Migrations> =>
    migrationsFromFolder(folder({ '1_seeds.sql': seeds, '2_x.sql': sql }), { lenientUntil: '2_x' });
  const rebuilds = await outcome(`delete from a where id = 3; create table n (id primary key);
    insert into n select id from a where id = 1; drop table a; alter table n rename to a`);
  const cascades = await outcome('delete from a');
  await story(4, async (world) => {
    expect(await started(world, rebuilds, 'a')).toBe('ready');
    expect(await started(world, cascades, 'b')).toMatch(/^ROWCOUNT_TRIPWIRE table b had 1 row/);
  });
});

test.each([
  ['"status" from a', /^MIGRATION_FAILED 2_x.* would store the string 'status'/],
  ['ifnull("Status", 0) from a', /^MIGRATION_FAILED 2_x.* would store the string 'Status'/],
  ['"status" from a where 0', /^ready$/],
  ['1 from a where id <> "status"', /^ready$/],
  ['"email" from a', /^ready$/],
  ['1 from a; insert into n select id, 1, "email" from a', /would store the string 'email'/],
  ['"open" as "status" from a', /^ready$/],
])('lenientUntil does not let a file copy a missing column: %s', async (source, outcome) => {
  const directory = folder({
    '1_a.sql': 'create table a (id); insert into a values ("id")',
    '2_x.sql': `create table n (id, status, email); insert into n ("id", "status") select "id", ${source}`,
  });
  const migrations = await migrationsFromFolder(directory, { lenientUntil: '2_x' });
  await story(6, async (world) => expect(await started(world, migrations)).toMatch(outcome));
});

test('a journal of Drizzle runs as listed, and a database that has the order of idx still starts', async () => {
  const files = {
    '0000_plan.sql': 'create table plan (price); insert into plan values (10)',
    '0001_cents.sql': 'update plan set price = price * 100',
    '0002_fee.sql': 'update plan set price = price + 1',
  };
  const tags = Object.keys(files).map((name) => name.replace('.sql', ''));
  const listing = (...order: number[]): Promise<Migrations> => {
    const entries = order.map((idx, when) => ({ idx, when, tag: tags[idx] }));
    const journal = JSON.stringify({ dialect: 'sqlite', entries });
    return migrationsFromFolder(folder({ ...files, 'meta/_journal.json': journal }));
  };
  const [merged, sorted] = [await listing(0, 2, 1), await listing(0, 1, 2)];
  await story(7, async (world) => {
    const price = (name: string) => undeclared(world, name).query('select price from plan');
    expect(await started(world, merged, 'new')).toBe('ready');
    expect(await price('new')).toEqual([{ price: 1100 }]);
    expect(await started(world, sorted, 'new')).toMatch(/^SCHEMA_DIVERGED/);
    expect(await started(world, sorted, 'old')).toBe('ready');
    expect(await started(world, merged, 'old')).toBe('ready');
    expect(await price('old')).toEqual([{ price: 1001 }]);
  });
});

/** Drizzle's migrations: title, second of the journal's time, SQL. A title repeats, a time too, and one is early. */
const JOURNAL = [
  ['init', 10, 'create table a (id integer primary key, x text);'],
  ['fix', 30, 'create table b (x);'],
  ['merged_late', 20, 'create table c (x);'],
  ['fix', 40, 'create table d (x);'],
  ['cents', 40, '-- quorate: change=a.x to y integer set y = x, x = y'],
] as const;

function beforeUp(count: number): Promise<Migrations> {
  const files: Record<string, string> = {};
  const entries = JOURNAL.slice(0, count).map(([title, second, sql], idx) => {
    files[`000${idx}_${title}.sql`] = sql;
    return { idx, when: Date.UTC(2026, 0, 1, 12, 0, second, 345), tag: `000${idx}_${title}` };
  });
  const journal = JSON.stringify({ dialect: 'sqlite', entries });
  return migrationsFromFolder(folder({ ...files, 'meta/_journal.json': journal }));
}

function afterUp(...more: readonly (readonly [string, number, string])[]): Promise<Migrations> {
  const files = [...JOURNAL, ...more].map(([title, second, sql]) => {
    return [`202601011200${second}_${title}/migration.sql`, sql];
  });
  return migrationsFromFolder(folder(Object.fromEntries(files)));
}

test.each([3, 5])('drizzle-kit up moves the files, of which %i are applied', async (count) => {
  const before = await beforeUp(count);
  const after = await afterUp(['fix', 50, 'create table e (x);']);
  const edited = await afterUp(['init', 10, 'create table a (z);']);
  await story(5, async (world) => {
    const older = new Copy(world, 'older', before);
    await older.schema.wait();
    const newer = new Copy(world, 'newer', after);
    await newer.schema.wait({ to: '20260101120050_fix' });
    await newer.database.execute('insert into e values (1)');
    await older.database.execute('insert into b values (1)');
    const findings = await verifySchema(undeclared(world), { migrations: [after] });
    expect(findings[1].text).toMatch(/match the applied ones$|pending: \d+_cents.drop$/);
    expect(await started(world, before)).toBe('ready');
    expect(await started(world, edited)).toMatch(
      /_init.migration.sql: 0000_init was changed after/,
    );
  });
});

test('a stray dot does not separate an up migration from its down migration', async () => {
  const directory = folder({ '1_a..up.sql': 'create table a (x)', '1_a.down.sql': 'drop table a' });
  const migrations = await migrationsFromFolder(directory);
  await story(2, async (world) => expect(await started(world, migrations)).toBe('ready'));
});

test('the error about an edited migration names the file and the remedy, and no hash', async () => {
  const directory = folder({ '1_a.sql': 'create table a (y)' });
  const edited = await migrationsFromFolder(directory);
  const original = await migrationsFromFolder(folder({ '1_a.sql': 'create table a (x)' }));
  await story(3, async (world) => {
    await started(world, original);
    const error = await started(world, edited);
    expect(error).toContain(`SCHEMA_DIVERGED ${join(directory, '1_a.sql')}: 1_a was changed after`);
    expect(error).toContain('Restore the original migration, and put the change into a new one');
    expect(error).not.toMatch(/[0-9a-f]{12}/);
  });
});
