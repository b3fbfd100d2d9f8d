import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { directoryForFile } from '../../../test/support/temporary-directory.ts';
import type { Transaction } from '../../client/index.ts';
import { digestOf } from '../../common/migration-rules/index.ts';
import { batchMigration, sqlMigration } from '../../migrations/index.ts';
import { checkWithoutCluster } from './check-migrations.ts';
import { migrationsFromFolder } from './migration-files.ts';

const root = directoryForFile('folder');
let made = 0;

function folder(files: Readonly<Record<string, string>>): string {
  const directory = join(root, String(++made));
  mkdirSync(directory);
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  return directory;
}

test('a directory on the disk becomes migrations with kinds, checksums and a namespace', async () => {
  const sql = 'create table a (x);\n';
  const directory = folder({ '0001_a.expand.sql': sql, '0002_b.sql': 'drop table a;' });
  const migrations = await migrationsFromFolder(directory, { namespace: 'plugin' });
  expect(migrations.namespace).toBe('plugin');
  expect(migrations.program.manifest.entries).toEqual([
    { name: '0001_a', kind: 'expand', checksum: digestOf(sql) },
    expect.objectContaining({ name: '0002_b', kind: 'breaking' }),
  ]);
  // CRC-32 of the line without its end, as Flyway takes it, by another implementation.
  const origin = {
    version: '1',
    when: undefined,
    fileDigest: digestOf(sql),
    lineEndDigests: [digestOf(sql), digestOf('create table a (x);\r\n')],
    flywayChecksum: -1081515749,
    source: join(directory, '0001_a.expand.sql'),
  };
  expect(migrations.step('0001_a')).toEqual(
    sqlMigration('0001_a', sql, { kind: 'expand', origin }),
  );
});

test('a header can express the same options as a program', async () => {
  const drop = [
    '/* by the team of payments */',
    '-- quorate: kind=contract',
    '-- quorate: MayLoseRows = orders, "old"',
    '-- quorate: stallMs=30000',
    '-- quorate: soakMs=60000',
    '-- quorate: after=0001_a',
    '-- quorate: checks.before=select id from orders where open -- open orders',
    '-- quorate: checks.after=select 0',
    'drop table orders;',
  ].join('\n');
  const fill = [
    '-- quorate: table=orders',
    '-- quorate: key=id',
    '-- quorate: rows=50',
    '-- quorate: verify=select count(*) from orders where n is null',
    '-- quorate: pauseMs=0',
    'update orders set n = 1 where id > :after and id <= :upto;',
  ].join('\n');
  const directory = folder({
    '0001_a.expand.sql': 'create table a (x);',
    '0002_b.data.sql': fill,
    '0003_c.sql': drop,
    '0004_d.sql': '-- quorate: mayLoseRows=*\ndelete from a;',
  });
  const migrations = await migrationsFromFolder(directory);
  const origin = expect.anything();
  expect(migrations.step('0002_b')).toEqual(
    batchMigration('0002_b', {
      table: 'orders',
      key: 'id',
      rows: 50,
      verify: 'select count(*) from orders where n is null',
      pauseMs: 0,
      run: 'update orders set n = 1 where id > :after and id <= :upto',
      origin,
    }),
  );
  expect(migrations.step('0003_c')).toEqual(
    sqlMigration('0003_c', drop, {
      kind: 'contract',
      mayLoseRows: ['orders', 'old'],
      stallMs: 30_000,
      soakMs: 60_000,
      after: ['0001_a'],
      checks: {
        before: [{ sql: 'select id from orders where open', message: 'open orders' }],
        after: [{ sql: 'select 0' }],
      },
      origin,
    }),
  );
  expect(migrations.step('0004_d')).toMatchObject({ mayLoseRows: true });
});

test.each([
  [
    'mayLooseRows=a',
    /header has the unknown option 'mayLooseRows=a'; the options are kind, mayLoseRows/,
  ],
  ['expand', /header has the unknown option 'expand'/],
  ['stallMs=30s', /stallMs needs a whole number, .* not '30s'/],
  ['kind=expand\n-- quorate: kind=contract', /sets the option kind twice/],
])('an unreadable header is refused: %s', async (line, text) => {
  const directory = folder({ '1_a.sql': `-- quorate: ${line}\nselect 1;` });
  await expect(migrationsFromFolder(directory)).rejects.toMatchObject({
    code: 'MIGRATION_FOLDER',
    message: expect.stringMatching(text),
  });
});

test('modules become migrations in code, with the digest of their file', async () => {
  const text = 'export const kind = "expand";\nexport async function up(db) { await db("x"); }\n';
  const directory = folder({
    '2_b.mjs': 'export function up() {}',
    '1_a.mjs': text,
    '1_a.d.ts': '',
    '3_c.cjs': 'exports.up = async () => {};',
  });
  const ran: unknown[] = [];
  const handle = (transaction: unknown) => (sql: string) => ran.push([transaction, sql]);
  const migrations = await migrationsFromFolder(directory, { handle });
  expect(migrations.namespace).toBe('app');
  expect(migrations.program.manifest.entries).toEqual([
    { name: '1_a', kind: 'expand', checksum: digestOf(`code 1_a source ${digestOf(text)}`) },
    expect.objectContaining({ name: '2_b', kind: 'breaking' }),
    expect.objectContaining({ name: '3_c', kind: 'breaking' }),
  ]);
  const step = migrations.step('1_a');
  const transaction = {} as Transaction;
  if (step?.step === 'code') await step.run(transaction);
  expect(ran).toEqual([[transaction, 'x']]);
});

test('a module stays the same when a checkout changes its line ends', async () => {
  const text = 'export const kind = "expand";\nexport function up() {}\n';
  const [unix, windows, other] = await Promise.all(
    [text, text.replaceAll('\n', '\r\n'), `${text}\n`].map((each) =>
      migrationsFromFolder(folder({ '1_a.mjs': each })),
    ),
  );
  const [{ checksum }] = unix.program.manifest.entries;
  const history = [{ name: '1_a', kind: 'expand', version: 1, checksum }] as const;
  expect(windows.asRecorded(history).program.entry('1_a')?.checksum).toBe(checksum);
  expect(other.asRecorded(history).program.entry('1_a')?.checksum).not.toBe(checksum);
});

test('classes of TypeORM run with the result of the handle', async () => {
  const directory = folder({
    '1705311000000-A.mjs':
      'export class A1705311000000 { name = "a"; async up(runner) { await runner.query(this.name); } }',
    'index.d.ts': '',
  });
  const ran: string[] = [];
  const handle = () => ({ query: async (sql: string) => ran.push(sql) });
  const step = (await migrationsFromFolder(directory, { handle })).step('1705311000000-A');
  if (step?.step === 'code') await step.run({} as Transaction);
  expect(ran).toEqual(['a']);
});

test('modules can be lenient, and say which tables may lose rows', async () => {
  const text = "export const mayLoseRows = ['a']; export function up() {}";
  const directory = folder({ '1_a.mjs': text, '2_b.mjs': text });
  const migrations = await migrationsFromFolder(directory, { lenientUntil: '1_a' });
  expect(migrations.step('1_a')).toMatchObject({ mayLoseRows: ['a'], origin: { isLenient: true } });
  expect(migrations.step('2_b')?.origin?.isLenient).toBeUndefined();
});

test.each([
  ['-- quorate: recreate=a\n-- +goose Up', '', ['warn']],
  ['-- quorate: recreate=a\n-- +goose Up', 'create index i on a (x);', ['error', 'warn']],
  ['-- +goose Up\n-- quorate: recreate=c', '', ['warn']],
  ['-- +goose Up\n-- quorate: recreate=c', 'create index i on a (x);', ['warn', 'error']],
  ['-- +goose Up\n-- quorate: recreate=a', 'create index i on a (x);', []],
])(
  'an option recreate without effect fails the check only if an index is lost: %s %s',
  async (header, index, levels) => {
    const directory = folder({
      '1_a.sql': `-- +goose Up\ncreate table a (x); ${index}`,
      '2_b.sql': `${header}\ncreate table b (x); insert into b select x from a; drop table a; alter table b rename to a;`,
    });
    const findings = checkWithoutCluster([await migrationsFromFolder(directory)]);
    expect(findings.map(({ level }) => level)).toEqual(levels);
  },
);

test('a module in a subdirectory is refused, because it would be left out', async () => {
  const directory = folder({ '1_a.mjs': 'export function up() {}' });
  mkdirSync(join(directory, '2026'));
  writeFileSync(join(directory, '2026', '2_b.mjs'), '');
  await expect(migrationsFromFolder(directory)).rejects.toMatchObject({
    message: expect.stringContaining('2026/2_b.mjs: this migration would be skipped'),
  });
});

test.each([
  [
    'a class of MikroORM',
    { '1_a.mjs': 'export class A { up() { this.addSql("x"); } }' },
    'MIGRATION_FOLDER',
    /the method `up` of A takes no argument/,
  ],
  ['no up', { '1_a.mjs': 'export const down = 1;' }, 'MIGRATION_FOLDER', /exports no function/],
  [
    'a kind',
    { '1_a.mjs': 'export const kind = "data"; export function up() {}' },
    'MIGRATION_FOLDER',
    /exports the kind data/,
  ],
  ['broken', { '1_a.mjs': 'export function {' }, 'MIGRATION_FOLDER', /cannot be loaded/],
  [
    'an error of several lines',
    { '1_a.mjs': 'throw new Error("first\\n\\n  second\\n");' },
    'MIGRATION_FOLDER',
    /cannot be loaded: first second$/,
  ],
  [
    'twice',
    { '1_a.mjs': 'export function up() {}', '1_a.cjs': 'exports.up = () => {};' },
    'MIGRATION_DUPLICATE',
    /1_a.cjs and 1_a.mjs/,
  ],
])('refused modules: %s', async (_name, files, code, text) => {
  await expect(migrationsFromFolder(folder(files))).rejects.toMatchObject({
    code,
    message: expect.stringMatching(text),
  });
});

test('a module that needs a handle says so when it is about to run', async () => {
  const directory = folder({ '1_a.mjs': 'export function up() {}' });
  const step = (await migrationsFromFolder(directory)).step('1_a');
  const run = step?.step === 'code' ? step.run : undefined;
  expect(run).toBeDefined();
  const transaction = {} as Transaction;
  await expect(run?.(transaction)).rejects.toMatchObject({ code: 'BAD_MIGRATIONS' });
});

test('a directory that cannot be a history is refused with advice', async () => {
  const backfill = folder({ '1_a.data.sql': 'update a set x = 1;' });
  await expect(migrationsFromFolder(backfill)).rejects.toMatchObject({
    code: 'BAD_MIGRATIONS',
    message: expect.stringMatching(/^1_a\.data\.sql is a batched backfill \(kind=data\).*table=/),
  });
  const repeated = folder({ 'V1__a.sql': 'create table a (x);', 'R__v.sql': 'select 1;' });
  expect((await migrationsFromFolder(repeated)).repeatable).toBe('select 1;');
  const plain = folder({ '1_a.sql': 'create table a (x);', 'v.repeatable.sql': 'select 2;' });
  expect(await migrationsFromFolder(plain)).toMatchObject({ repeatable: 'select 2;', length: 1 });
  await expect(migrationsFromFolder(join(root, 'absent'))).rejects.toMatchObject({
    code: 'MIGRATION_FOLDER',
    message: expect.stringContaining('the directory does not exist'),
  });
  const gap = folder({ '1_a.sql': 'select 1;', '3_b.sql': 'select 1;' });
  await expect(migrationsFromFolder(gap)).rejects.toMatchObject({ code: 'MIGRATION_GAP' });
  expect((await migrationsFromFolder(gap, { gaps: true })).program.max).toBe(2);
});
