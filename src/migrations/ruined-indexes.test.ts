import { expect, test } from 'vitest';
import { deploymentsForFile } from '../../test/support/migrations/deployments.ts';
import { checkWithoutCluster } from '../app/files/check-migrations.ts';
import { verifySchema } from './index.ts';

const { newTarget, folder } = deploymentsForFile();
const TABLE = 'create table member (tenant, email, "Odd name" as (tenant + 1))';
const INDEXES = "select name from sqlite_schema where type = 'index' and tbl_name = 'member'";

const FORMS = {
  file: (...statements: string[]) => ({
    '1.sql': ['pragma foreign_keys = off', TABLE, ...statements].join(';\n'),
  }),
  class: (...statements: string[]) => ({
    '1.mjs': `export class A1700000000100 {
      async up(runner) { for (const sql of ${JSON.stringify([TABLE, ...statements])}) await runner.query(sql); }
    }`,
  }),
};

test.each(Object.entries(FORMS))('a %s cannot index a missing column', async (_, filesOf) => {
  const { deploy, list } = newTarget();
  for (const [keys, remedy] of [
    ['"tenant", "null"', 'drop the index first'],
    ['"emial" collate nocase desc', 'Correct the name'],
    ['tenant, lower("emial")', 'Correct the name'],
  ]) {
    const files = filesOf(`create unique index i on "member" (${keys})`);
    expect(await deploy(await folder(files))).toMatch(
      new RegExp(`^MIGRATION_FAILED.*same key in every row.*${remedy}`),
    );
  }
  const ordinary = filesOf(
    'create index a on MEMBER ("EMAIL", "odd name")',
    'create index b on member (ifnull("email", "none")) where tenant <> "test"',
    'create unique index c on member ((1))',
    'create index if not exists a on member ("gone")',
  );
  expect(await deploy(await folder(ordinary))).toBe('applied');
  expect(await list(INDEXES)).toBe('a,b,c');
});

test.each(Object.entries(FORMS))(
  'a %s that has applied such an index still opens, and verify names the index',
  async (_, filesOf) => {
    const { db, deploy } = newTarget();
    const files = filesOf('create unique index ruined on member ("tenant", "null")');
    expect(await deploy(await folder(files, { lenientUntil: '1' }))).toBe('applied');
    expect(await deploy(await folder(files))).toBe('applied');
    const problems = async () => (await verifySchema(db)).filter(({ ok }) => !ok);
    expect(await problems()).toMatchObject([
      { check: 'indexes', text: expect.stringContaining('the index ruined') },
    ]);
    const repair =
      'drop index ruined; create unique index ruined on member ("tenant", lower("email"))';
    const later =
      '1.sql' in files
        ? { '2.sql': repair }
        : { '2.mjs': `export const up = (tx) => tx.executeMultiple(${JSON.stringify(repair)})` };
    expect(await deploy(await folder({ ...files, ...later }, { handle: (tx) => tx }))).toBe(
      'applied',
    );
    expect(await problems()).toEqual([]);
  },
);

test('check finds such an index in a file', async () => {
  const migrations = await folder(FORMS.file('create index i on member ("null")'));
  expect(checkWithoutCluster([migrations])).toContainEqual(
    expect.objectContaining({ level: 'error', text: expect.stringContaining('same key') }),
  );
});

test.each([
  ['`quorate_casefold("email")`', 'quorate_casefold("email")'],
  ['`tenant`,`substr("email"`,` 1`,` 2) desc`', '`tenant`,substr("email", 1, 2) desc'],
])('the error for the keys %s of drizzle-kit has the corrected line', async (keys, corrected) => {
  const { deploy } = newTarget();
  const create = (list: string): string => `CREATE INDEX \`i\` ON \`member\` (${list});`;
  const refusal = await deploy(
    await folder(FORMS.file(`--> statement-breakpoint\n${create(keys)}`)),
  );
  expect(refusal).toContain(`Replace the statement with: ${create(corrected)} the`);
  expect(await deploy(await folder(FORMS.file(create(corrected))))).toBe('applied');
});

test('a misspelled column in backquotes keeps the error of SQLite', async () => {
  const files = FORMS.file('create index i on member (`emial`)');
  expect(await newTarget().deploy(await folder(files))).toContain('no such column: emial;');
});

test('a function whose name is in backquotes is no misquoted expression', async () => {
  const files = FORMS.file('create index i on member (`lower`(`email`))');
  expect(await newTarget().deploy(await folder(files))).toBe('applied');
});
