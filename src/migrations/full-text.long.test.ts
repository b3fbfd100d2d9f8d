import { expect, test } from 'vitest';
import { deploymentsForFile, type Target } from '../../test/support/migrations/deployments.ts';
import { codeMigration, rebuildTable, sqlMigration } from './index.ts';

const { newTarget, folder } = deploymentsForFile();
const NOTE = '(id text primary key, body text)';
const FOUND = "select trim(body) from note where rowid in (select rowid from search('banana'))";
const REBUILD = "INSERT INTO search(search) VALUES('rebuild')";
const DELETE_ALL = "INSERT INTO search(search) VALUES('delete-all')";
const copied = (copy = '(id, body) select id, body', shape = NOTE): string =>
  `create table fresh ${shape}; insert into fresh ${copy} from note; drop table note; alter table fresh rename to note;`;

/** Returns a database whose notes have the rowids 2 to 4. */
async function notes(options = ', content = note', indexed = 'true'): Promise<Target> {
  const target = newTarget();
  await target.db.executeMultiple(`create table note ${NOTE}; create virtual table search using fts5(body${options});
    create trigger added after insert on note when ${indexed} begin insert into search (rowid, body) values (new.rowid, new.body); end;
    insert into note (rowid, id, body) values (2, 'b', 'banana'), (3, 'c', 'cherry'), (4, 'd', 'banana draft')`);
  return target;
}

test('rebuildTable keeps the rowids', async () => {
  const { deploy, list } = await notes();
  const create = 'create table note (id text primary key, body text not null)';
  expect(await deploy([rebuildTable('1', { table: 'Note', create })])).toBe('applied');
  expect(await list('select rowid from note order by id')).toBe('2,3,4');
  expect(await list(FOUND)).toBe('banana,banana draft');
});

test.each([
  [NOTE, `${NOTE} without rowid`],
  [`${NOTE} without rowid`, NOTE],
  [NOTE, '(id integer primary key, body text)'],
])('rebuildTable turns %s into %s', async (before, after) => {
  const { deploy, list } = newTarget();
  const first = sqlMigration('1', `create table note ${before}; insert into note values (7, 'x')`);
  expect(
    await deploy([
      first,
      rebuildTable('2', { table: 'note', create: `create table note ${after}` }),
    ]),
  ).toBe('applied');
  expect(await list('select id from note')).toBe('7');
});

test.each([
  ['a copy', copied()],
  ['a copy with other keys', copied('(body) select body', '(id integer primary key, body text)')],
  ['a copy with other values', copied("select id, body || ' '")],
  [
    'a rename first',
    `alter table note rename to old; create table note ${NOTE}; insert into note select id, body from old; drop table old;`,
  ],
  [
    'a refill',
    'drop trigger added; create temp table saved as select * from note; delete from note; insert into note select * from saved;',
  ],
  [
    'a copy after the index is rebuilt',
    `${REBUILD}; ${copied()} insert into search (search) values ('optimize');`,
  ],
])('%s is refused until it rebuilds the index', async (_, sql) => {
  const { deploy, list } = await notes();
  expect(await deploy([sqlMigration('1', sql)])).toContain(`At its end, add ${REBUILD}.`);
  expect(await deploy([sqlMigration('1', sql + REBUILD)])).toBe('applied');
  expect(await list(FOUND)).toBe('banana,banana draft');
});

test.each([
  [', content = note', DELETE_ALL],
  [', content = note, columnsize = 0', DELETE_ALL],
  [", content = ''", DELETE_ALL],
  ['', 'DELETE FROM search'],
])('the remedy for fts5(body%s) keeps drafts out', async (options, clear) => {
  const { deploy, list } = await notes(options, "new.id <> 'd'");
  expect(await deploy([sqlMigration('1', copied())])).toContain(`add ${clear}; and then`);
  const refill = `${clear}; insert into search (rowid, body) select rowid, body from note where id <> 'd'`;
  expect(await deploy([sqlMigration('1', copied() + refill)])).toBe('applied');
  expect(await list(FOUND)).toBe('banana');
});

test.each([', content = note', ", content = ''", ''])(
  'the first remedy for fts5(body%s) is to copy the rowids',
  async (options) => {
    const { deploy, list } = await notes(options);
    expect(await deploy([sqlMigration('1', copied())])).toMatch(
      /wrong rows\. To keep them, add rowid to both column lists/,
    );
    const sql = copied('(rowid, id, body) select rowid, id, body');
    expect(await deploy([sqlMigration('1', sql)])).toBe('applied');
    expect(await list(FOUND)).toBe('banana,banana draft');
  },
);

test('an index over a view is watched too', async () => {
  const { db, deploy } = await notes(', content = shown, content_rowid = n');
  const view = 'create view shown as select rowid as n, body from note;';
  await db.execute(view);
  expect(await deploy([sqlMigration('1', `drop view shown; ${copied()} ${view}`)])).toContain(
    REBUILD,
  );
});

test.each([
  ['keeps the rowids', copied("(rowid, id, body) select rowid, upper(id), body || ' '")],
  [
    'moves only a row that is not indexed',
    copied("(rowid, id, body) select iif(id = 'd', 9, rowid), id, body"),
  ],
])('a rebuild that %s passes', async (_, sql) => {
  const { deploy, list } = await notes(undefined, "new.id <> 'd'");
  expect(await deploy([sqlMigration('1', sql)])).toBe('applied');
  expect(await list(FOUND)).toBe('banana');
});

test('an empty table, and a lenient file, pass', async () => {
  const tables = `create table note ${NOTE}; create virtual table search using fts5(body, content = note)`;
  expect(await newTarget().deploy([sqlMigration('1', tables), sqlMigration('2', copied())])).toBe(
    'applied',
  );
  const { deploy } = await notes();
  expect(await deploy(await folder({ '1_copy.sql': copied() }, { lenientUntil: '1_copy' }))).toBe(
    'applied',
  );
});

test('a function may pass the command as a parameter', async () => {
  const { deploy, list } = await notes();
  const ending = (command: string, revision: number): Promise<string> =>
    deploy([
      codeMigration('1', {
        revision,
        run: async (tx) => {
          await tx.executeMultiple(copied());
          await tx.execute('insert into search (search) values (?)', [command]);
        },
      }),
    ]);
  expect(await ending('optimize', 1)).toContain(REBUILD);
  expect(await ending('rebuild', 2)).toBe('applied');
  expect(await list(FOUND)).toBe('banana,banana draft');
});

test('an index with a computed column is refused with a remedy that SQLite can run', async () => {
  const { deploy, list } = await notes(', tag, content = note');
  const refusal = await deploy([sqlMigration('1', copied())]);
  expect(refusal).toContain(`add ${DELETE_ALL}; and then`);
  expect(refusal).not.toContain(REBUILD);
  const refill = `${DELETE_ALL}; insert into search (rowid, body) select rowid, body from note`;
  expect(await deploy([sqlMigration('1', copied() + refill)])).toBe('applied');
  expect(await list(FOUND)).toBe('banana,banana draft');
});

test('a rebuild that renames all columns is refused only if it renumbers the rows', async () => {
  const { deploy } = await notes();
  const renamed = (copy: string) =>
    sqlMigration('1', copied(copy, '(key text primary key, words)'));
  expect(await deploy([renamed('select id, body')])).toContain(DELETE_ALL);
  expect(await deploy([renamed('(rowid, key, words) select rowid, id, body')])).toBe('applied');
});

const recreated = (options = ''): string =>
  `drop table search; create virtual table search using fts5(body, content = note, tokenize = porter${options});`;

test.each([
  ['is created again', ', content = note', recreated()],
  ['keeps no sizes', ', content = note, columnsize = 0', recreated(', columnsize = 0')],
  ['had content of its own', '', recreated()],
  [
    'is swapped',
    ', content = note',
    'drop trigger added; create virtual table next using fts5(body, content = note); drop table search; alter table next rename to search;',
  ],
])('an index that %s is refused until it is filled', async (_, options, sql) => {
  const { deploy, list } = await notes(options);
  const refusal = await deploy([sqlMigration('1', sql)]);
  expect(refusal).toMatch(/^ROWCOUNT_TRIPWIRE: .*leaves it empty/);
  expect(refusal).toContain(REBUILD);
  expect(await list(FOUND)).toBe('banana,banana draft');
  expect(await deploy([sqlMigration('1', sql + REBUILD)])).toBe('applied');
  expect(await list(FOUND)).toBe('banana,banana draft');
});

test('a function cannot leave an index empty either', async () => {
  const { deploy } = await notes();
  const run = codeMigration('1', { revision: 1, run: (tx) => tx.executeMultiple(recreated()) });
  expect(await deploy([run])).toContain('leaves it empty');
});

test('an index may be created again with fewer rows, without any if it had none, or for a later migration to fill', async () => {
  const fewer = `${recreated()} insert into search (rowid, body) select rowid, body from note where id = 'b'`;
  expect(await (await notes()).deploy([sqlMigration('1', fewer)])).toBe('applied');
  const drafts = await notes(undefined, 'false');
  expect(await drafts.deploy([sqlMigration('1', recreated())])).toBe('applied');
  const cleared = sqlMigration('1', `delete from note; ${recreated()}`, {
    mayLoseRows: ['note', 'search'],
  });
  expect(await (await notes()).deploy([cleared])).toBe('applied');
  const { deploy, list } = await notes();
  const first = sqlMigration('1', recreated(), { mayLoseRows: ['search'] });
  expect(await deploy([first, sqlMigration('2', REBUILD)])).toBe('applied');
  expect(await list(FOUND)).toBe('banana,banana draft');
  const lenient = await folder({ '1_stem.sql': recreated() }, { lenientUntil: '1_stem' });
  expect(await (await notes()).deploy(lenient)).toBe('applied');
});
