import { mkdirSync, readdirSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { ordinaryMigration } from '../../../test/support/migrations/ordinary-migrations.ts';
import { ordinarySchema } from '../../../test/support/migrations/ordinary-schemas.ts';
import {
  compareWithReplay,
  enterNewProject,
  openedBy,
} from '../../../test/support/migrations/test-databases.ts';
import { seedsOr } from '../../../test/support/seeds.ts';
import { directoryForTest } from '../../../test/support/temporary-directory.ts';
import { type OpenOptions, openDatabase } from '../../index.ts';

const CACHE = 'node_modules/.cache/quorate';
const ITEM = 'create table item (id integer primary key, name, added default current_timestamp)';
const SEED = `insert into item values (1, 'lamp', '2020-01-01')`;

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

function history(
  scripts: readonly string[],
  others: Readonly<Record<string, string>> = {},
  migrations = directoryForTest('migrations'),
): OpenOptions {
  for (const [i, sql] of scripts.entries())
    writeFileSync(join(migrations, `000${i + 1}_step.sql`), sql);
  for (const [name, text] of Object.entries(others)) writeFileSync(join(migrations, name), text);
  return { name: 'shop', migrations };
}

test('a copy has what a replay gives, and the same migrations fail', async () => {
  const outcomes: string[] = [];
  for (const seed of seedsOr(12)) {
    const { first, files, risky } = ordinaryMigration(seed);
    const scripts = seed % 3 === 0 ? [ordinarySchema(seed).sql] : [first, ...files, risky];
    outcomes.push(await compareWithReplay(history(scripts)));
  }
  expect(outcomes).toContain('copied');
  expect(outcomes).toContain('refused');
});

test.for([
  ['seed rows', SEED],
  [
    'a copy of a table that has the time as a default',
    `create table copy as select * from item; drop table copy`,
  ],
  ['a full-text index', `create virtual table f using fts5 (a); insert into f values ('lamp')`],
  ['a contract', '-- quorate: kind=contract\nalter table item drop name'],
  ['a version', 'pragma user_version = 7'],
])('a database with %s is copied', async ([, sql]) => {
  expect(await compareWithReplay(history([ITEM, sql]))).toBe('copied');
});

test('a database with repeatable SQL is copied', async () => {
  const view = 'drop view if exists names; create view names as select name from item';
  expect(await compareWithReplay(history([ITEM], { 'names.repeatable.sql': view }))).toBe('copied');
});

test.for([
  ['the time in a default', `insert into item (name) values ('lamp')`],
  ['the time in a condition', `insert into item select 1, 2, 3 where date() < '2000'`],
  ['the time zone', `insert into item values (1, 2, datetime(0, 'unixepoch', 'localtime'))`],
  ['random()', `insert into item values (\n"RANDOM" (), 2, 3)`],
  ['randomblob()', 'create table t (a default (randomblob(9))); insert into t default values'],
  ['a wait', '-- quorate: kind=contract\n-- quorate: soakMs=1\nalter table item drop name'],
  ['a contract that fails', '-- quorate: kind=contract\nalter table item drop missing'],
])('migrations with %s run each time', async ([, sql]) => {
  expect(await compareWithReplay(history([ITEM, sql]))).toBe('replayed');
});

test('repeatable SQL with the time, and functions, run each time', async () => {
  const stamp = { 'stamp.repeatable.sql': `insert into item (name) values ('lamp')` };
  expect(await compareWithReplay(history([ITEM], stamp))).toBe('replayed');
  const module = { '0001_item.mjs': `export const up = (tx) => tx.execute('create table t (a)');` };
  const options: OpenOptions = { ...history([], module), handle: (transaction) => transaction };
  expect(await compareWithReplay(options)).toBe('replayed');
});

test('seed rows get the fake date of each test', async () => {
  enterNewProject();
  const options = history([ITEM, `insert into item (name) values ('lamp')`]);
  for (const day of ['2031-01-01', '2032-02-02']) {
    vi.useFakeTimers({ toFake: ['Date'], now: new Date(day) });
    await using database = await openDatabase(options);
    expect(await database.first('select date(added) as day from item')).toEqual({ day });
  }
});

test('an edited migration or another option is judged again', async () => {
  enterNewProject();
  const options = history([ITEM, SEED, '-- quorate: mayLoseRows=item\ndelete from item']);
  await openedBy(options);
  history([ITEM, SEED, 'delete from item'], {}, options.migrations);
  await expect(openedBy(options)).rejects.toMatchObject({ code: 'ROWCOUNT_TRIPWIRE' });
  const quoted = history([ITEM, 'insert into item values (1, "lamp", 3)']);
  await openedBy({ ...quoted, lenientUntil: '0002_step' });
  await expect(openedBy(quoted)).rejects.toThrow('lamp');
});

test("a test's rows never reach an image, and an image replaces no database", async () => {
  enterNewProject();
  const options = history([ITEM]);
  {
    await using _keepsNode = await openDatabase({ name: 'other' });
    const early = await openDatabase({ name: 'shop' });
    await early.execute('create table early (a)');
    await early.close();
    expect((await openedBy(options)).content).toHaveProperty('early');
    const first = await openDatabase({ ...options, name: 'first' });
    await first.execute(SEED);
    await first.close();
    expect((await openedBy({ ...options, name: 'first' })).content.item).toHaveLength(1);
  }
  const { content } = await openedBy(options);
  expect(content).not.toHaveProperty('early');
  expect(content.item).toEqual([]);
});

test.for([0, 4096 * 3, 4096 * 3 + 1])('an image cut to %i bytes is replaced', async (size) => {
  const folder = join(enterNewProject(), CACHE);
  const options = history([ITEM, SEED]);
  const first = await openedBy(options);
  truncateSync(join(folder, readdirSync(folder)[0]), size);
  const second = await openedBy(options);
  expect(second.run).not.toBe(first.run);
  expect(second.content).toEqual(first.content);
  expect((await openedBy(options)).run).toBe(second.run);
});

test('a project that cannot have images still works, and old images go', async () => {
  const options = history([ITEM]);
  writeFileSync(join(enterNewProject(), 'node_modules'), '');
  expect((await openedBy(options)).run).not.toBe((await openedBy(options)).run);
  const folder = join(enterNewProject(), CACHE);
  mkdirSync(folder, { recursive: true });
  for (let i = 0; i < 30; i++) writeFileSync(join(folder, `${i}.sqlite`), '');
  expect((await openedBy(options)).run).toBe((await openedBy(options)).run);
  expect(readdirSync(folder)).toHaveLength(16);
});
