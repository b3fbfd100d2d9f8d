import { expect, test } from 'vitest';
import { deploymentsForFile } from '../../test/support/migrations/deployments.ts';
import { SHOPS, TRIGGERS } from '../../test/support/search-box.ts';
import { lintMigrations } from '../app/files/check-migrations.ts';
import { SETTINGS } from './import/settings.ts';

const { newTarget, folder } = deploymentsForFile();
const handle = (tx: unknown): unknown => tx;
const moduleOf = (sql: string, exports: object = {}): string =>
  [
    ...Object.entries(exports).map(
      ([name, value]) => `export const ${name} = ${JSON.stringify(value)};`,
    ),
    `export const up = (tx) => tx.executeMultiple(${JSON.stringify(sql)});`,
  ].join('\n');

const TRIGGER =
  'create trigger logs after insert on note begin insert into log values (new.text); end';
const TABLES =
  'create table note (text); create table log (text); create index by_text on note (text)';
const REBUILD =
  'create table fresh (text, more); insert into fresh (text) select text from note; drop table note; alter table fresh rename to note';
const OBJECTS = "select name from sqlite_schema where tbl_name = 'note' order by name";

test('a module takes each setting that a file does', async () => {
  const settings = {
    kind: 'contract',
    mayLoseRows: ['note'],
    stallMs: 60_000,
    after: ['1'],
    soakMs: 5,
    checks: { before: [{ sql: 'select 0' }], after: [] },
  };
  expect([...Object.keys(settings), 'recreate']).toEqual(SETTINGS);
  const header = 'kind=contract mayLoseRows=note stallMs=60000 after=1 soakMs=5'.split(' ');
  const lines = [...header, 'checks.before=select 0'].map((each) => `-- quorate: ${each}\n`);
  const files = await folder({ '1.sql': TABLES, '2.sql': `${lines.join('')}select 1` });
  expect(files.step('2')).toMatchObject(settings);
  const own = { ...settings, recreate: ['note'], idleMs: 20_000 };
  const modules = await folder({ '1.mjs': moduleOf(TABLES), '2.mjs': moduleOf('select 1', own) });
  expect(modules.step('2')).toMatchObject(own);
});

test('an export that is no setting, but has the name of one, is reported and still loads', async () => {
  const text = `${moduleOf(TABLES, { stallMs: '1m', kind: null })} export function after() {}`;
  const migrations = await folder({ '1.mjs': text }, { handle });
  expect(lintMigrations(migrations).filter(({ code }) => code === 'T5')).toMatchObject([
    { text: expect.stringContaining('stallMs must be a whole number') },
    { text: expect.stringContaining('the export after is ignored') },
  ]);
  expect(await newTarget().deploy(migrations)).toBe('applied');
});

test('a database that existed before refuses a module whose checks would be ignored', async () => {
  const first = { '1.mjs': moduleOf(TABLES) };
  const files = { ...first, '2.mjs': moduleOf('select 1', { checks: 'select 1' }) };
  const { deploy } = newTarget();
  await deploy(await folder(first, { handle }));
  expect(await deploy(await folder(files, { handle }))).toMatch(
    /^MIGRATION_INVALID: 2 is refused: the export checks is ignored.*lenientUntil/,
  );
  expect(await deploy(await folder(files, { handle, lenientUntil: '2' }))).toBe('applied');
});

test("a module that exports the names of a contract's settings still loads", async () => {
  const text = moduleOf(TABLES, { after: ['active'], soakMs: 5 });
  expect(await newTarget().deploy(await folder({ '1.mjs': text }, { handle }))).toBe('applied');
});

test.each([
  [REBUILD, /recreate names notes, .* would lose by_text, logs/],
  ['drop table note', /^applied$/],
])(
  'a misspelled recreate fails only if a rebuild would lose something: %s',
  async (sql, outcome) => {
    const files = {
      '1.mjs': moduleOf(`${TABLES}; ${TRIGGER}`),
      '2.mjs': moduleOf(sql, { recreate: ['notes'], mayLoseRows: true }),
    };
    expect(await newTarget().deploy(await folder(files, { handle }))).toMatch(outcome);
  },
);

test.each([
  [REBUILD, 'by_text,logs,note'],
  [`${REBUILD}; ${REBUILD}`, 'by_text,logs,note'],
  [`drop index by_text; ${REBUILD}`, 'logs,note'],
  [`${REBUILD}; create index by_text on note (more)`, 'by_text,logs,note'],
  [
    'alter table note rename to old; create table note (text); insert into note select text from old; drop table old',
    'by_text,logs,note',
  ],
])('recreate restores what a module drops with a table: %s', async (sql, objects) => {
  const { deploy, list } = newTarget();
  const files = {
    '1.mjs': moduleOf(`${TABLES}; ${TRIGGER}`),
    '2.mjs': moduleOf(sql, { recreate: ['Note'] }),
  };
  expect(await deploy(await folder(files, { handle }))).toBe('applied');
  expect(await list(OBJECTS)).toBe(objects);
});

test('a folder of modules may have repeatable SQL', async () => {
  const { deploy, list } = newTarget();
  const first = {
    '1.mjs': moduleOf(TABLES),
    'log.repeatable.sql': `drop trigger if exists logs; ${TRIGGER}`,
  };
  for (const files of [first, { ...first, '2.mjs': moduleOf(REBUILD) }]) {
    expect(await deploy(await folder(files, { handle }))).toBe('applied');
    expect(await list(OBJECTS)).toContain('logs');
  }
});

test("the manual's search box finds what later migrations write, also around a rebuild", async () => {
  const { deploy, list } = newTarget();
  const rebuild = `create table new_shop (id integer primary key, name text not null, address text, open);
    insert into new_shop select *, 1 from shop; drop table shop; alter table new_shop rename to shop`;
  const files = {
    '1.mjs': moduleOf(SHOPS + TRIGGERS),
    '2.mjs': moduleOf("insert into shop (name) values ('Bakery'), ('Florist')"),
    '3.mjs': moduleOf(rebuild, { recreate: ['shop'] }),
    '4.mjs': moduleOf("update shop set name = 'Butcher' where id = 2"),
    'place.repeatable.sql': TRIGGERS,
  };
  expect(await deploy(await folder(files, { handle }))).toBe('applied');
  expect(await list('select name from place order by rowid')).toBe('bakery,butcher');
});
