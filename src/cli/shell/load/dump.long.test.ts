import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { type ShellWorld, startShellWorld } from '../../../../test/support/cli/shell-world.ts';
import { hasSqlite3 } from '../../../../test/support/engine-pair.ts';
import { LOGGED, ROW_LOG, ROW_LOG_TABLES } from '../../../common/sql/index.ts';

let world: ShellWorld;

beforeAll(async () => {
  world = await startShellWorld();
});

afterAll(() => world.close());

const VIRTUAL = `
  create table note(id integer primary key, title text, body text);
  insert into note values(1, 'Zoë', 'it''s' || char(10) || 'two lines'), (2, 'b', 'c');
  create virtual table docs using fts5(title, body);
  insert into docs(rowid, title, body) select id * 5, title, body from note;
  insert into docs(docs, rank) values('pgsz', 200);
  create virtual table found using fts5(title, body, content='note', content_rowid='id');
  insert into found(found) values('rebuild');
  create virtual table box using rtree(id, x0, x1, +label);
  with recursive n(i) as (select 1 union all select i + 1 from n where i < 300)
    insert into box select i, i, i + 0.5, 'no ' || i from n;
  create virtual table "int box" using rtree_i32(id, x0, x1);
  insert into "int box" values(9000000000, -5, 7);
  create trigger note_ai after insert on note
    begin insert into found(rowid, title, body) values(new.id, new.title, new.body); end;
  create table counted(id integer primary key autoincrement, x);
  insert into counted values(7, 2.0); delete from counted; insert into counted(x) values(0.1);
  create index counted_x on counted(x); analyze;`;

const LOOK = `select rowid, title from docs('zoe'); select rowid, title from found('b');
  select count(*), sum(x0), max(label) from box; select * from "int box";
  select id, typeof(x) from counted; select v from docs_config where k = 'pgsz';
  insert into docs(docs) values('integrity-check'); pragma integrity_check;`;

const SEEN = '5|Zoë\n2|b\n300|45150.0|no 99\n9000000000|-5|7\n8|real\n200\nok\n';

test('a dump of SQLite 3.40 with virtual tables restores their rows', async () => {
  const dump = `PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
PRAGMA writable_schema=ON;
INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','docs','docs',0,'CREATE VIRTUAL TABLE docs using fts5(title, tokenize=''trigram'')');
CREATE TABLE IF NOT EXISTS 'docs_data'(id INTEGER PRIMARY KEY, block BLOB);
INSERT INTO docs_data VALUES(1,X'0101');
CREATE TABLE IF NOT EXISTS 'docs_content'(id INTEGER PRIMARY KEY, c0);
INSERT INTO docs_content VALUES(3,replace('one\\nword','\\n',char(10)));
CREATE TABLE IF NOT EXISTS 'docs_config'(k PRIMARY KEY, v) WITHOUT ROWID;
INSERT INTO docs_config VALUES('version',4);
PRAGMA writable_schema=OFF;
COMMIT;
SELECT rowid, hex(title) FROM docs('wor');`;
  expect(await world.run('fixed', dump)).toEqual({ text: '3|6F6E650A776F7264\n', error: '' });
});

test('a dump of SQLite 3.54 creates and fills the internal tables of SQLite', async () => {
  const rows = (start: string): string => `PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE item(id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT);
INSERT INTO item VALUES(1,unistr('a\\u000ab'));
ANALYZE sqlite_schema;
INSERT INTO sqlite_stat1${start ? '(rowid,tbl,idx,stat)' : ''} VALUES(${start}'item',NULL,'1');
INSERT INTO sqlite_stat4 VALUES('item','i','1 1','0 0','0 0',x'0302');
PRAGMA writable_schema=ON;
CREATE TABLE IF NOT EXISTS sqlite_sequence(name,seq);
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence${start ? '(rowid,name,seq)' : ''} VALUES(${start}'item',7);
PRAGMA writable_schema=OFF;
COMMIT;`;
  for (const [database, start] of [
    ['plain', ''],
    ['numbered', '1,'],
  ] as const) {
    const other = `CREATE TABLE a(id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO a VALUES(3);
      CREATE INDEX ai ON a(id); ANALYZE;\n`;
    await world.run(database, other);
    expect((await world.run(database, rows(start))).error).toBe('');
    const names =
      "SELECT name, seq FROM sqlite_sequence; SELECT stat FROM sqlite_stat1 WHERE tbl = 'item';";
    expect(await world.run(database, names)).toEqual({ text: 'a|3\nitem|7\n1\n', error: '' });
  }
  const alone = 'PRAGMA writable_schema=ON;\nCREATE TABLE IF NOT EXISTS sqlite_sequence(name,seq);';
  expect((await world.run('alone', `${alone}\nSELECT * FROM sqlite_sequence;`)).error).toBe('');
});

test("the output of sqlite3's .schema can be loaded, including internal and shadow tables", async () => {
  const schema = `CREATE TABLE item(id INTEGER PRIMARY KEY AUTOINCREMENT);
CREATE TABLE sqlite_sequence(name,seq);
CREATE TABLE sqlite_stat1(tbl,idx,stat);
CREATE VIRTUAL TABLE docs using fts5(body)
/* docs(body) */;
CREATE TABLE IF NOT EXISTS 'docs_data'(id INTEGER PRIMARY KEY, block BLOB);
INSERT INTO item VALUES(1); INSERT INTO docs VALUES('word'); SELECT count(*) FROM docs('word');`;
  expect(await world.run('schema', schema)).toEqual({ text: '1\n', error: '' });
});

test('a table whose name begins like that of a virtual table is a normal table', async () => {
  const script = `BEGIN; CREATE VIRTUAL TABLE docs USING fts5(a); CREATE TABLE docs_notes(x);
    INSERT INTO docs_notes VALUES(1); COMMIT; SELECT x FROM docs_notes;`;
  expect(await world.run('notes', script)).toEqual({ text: '1\n', error: '' });
});

test('a virtual table without its rows is an error', async () => {
  const dump = `BEGIN TRANSACTION;
PRAGMA writable_schema=ON;
INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','docs','docs',0,'CREATE VIRTUAL TABLE docs using fts5(a)');
PRAGMA writable_schema=OFF;
COMMIT;`;
  expect((await world.run('bare', dump)).error).toMatch(
    /table docs, but not its rows.*\[line 4\]$/,
  );
});

test('a contentless full-text table is restored from a dump', async () => {
  const source = `CREATE VIRTUAL TABLE t USING fts5(a, content='', contentless_delete=1);
    INSERT INTO t(rowid, a) VALUES(5, 'word'), (6, 'word'); DELETE FROM t WHERE rowid = 6;`;
  const { text } = await world.run('contentless', `${source}\n.dump`);
  const copy = await world.run('contentless-copy', `${text}SELECT rowid FROM t('word');`);
  expect(copy).toEqual({ text: '5\n', error: '' });
});

describe.skipIf(!hasSqlite3)('a database of the sqlite3 program can be loaded', () => {
  const sqlite3 = (script: string): string =>
    execFileSync('sqlite3', [':memory:'], { input: script, encoding: 'utf8' });

  test('with full-text search, R*Tree, triggers, counters and statistics', async () => {
    const dump = sqlite3(`${VIRTUAL}\n.dump`);
    expect(await world.run('dumped', dump + LOOK)).toEqual({ text: SEEN, error: '' });
  });
});

/** As Python's `iterdump` writes it: tables by name, with foreign keys on. */
const BY_NAME = `BEGIN TRANSACTION;
CREATE TABLE item(id INTEGER PRIMARY KEY, kind REFERENCES kind, buyer REFERENCES person);
INSERT INTO "item" VALUES(1,1,2);
INSERT INTO "item" VALUES(2,2,1);
INSERT INTO "item" VALUES(3,2,1);
CREATE TABLE kind(id INTEGER PRIMARY KEY);
INSERT INTO "kind" VALUES(1);
INSERT INTO "kind" VALUES(2);
CREATE TABLE person(id INTEGER PRIMARY KEY, boss REFERENCES person);
INSERT INTO "person" VALUES(1,2);
INSERT INTO "person" VALUES(2,NULL);
`;

test('rows may refer to tables and rows that come later', async () => {
  const look = 'COMMIT; SELECT count(*) FROM item; SELECT * FROM person; PRAGMA foreign_key_check;';
  expect(await world.run('by-name', BY_NAME + look)).toEqual({ text: '3\n1|2\n2|\n', error: '' });
});

test('rows with missing references are named at the end, and nothing is stored', async () => {
  const { error } = await world.run('lost', `${BY_NAME}INSERT INTO item VALUES(4,9,1);\nCOMMIT;`);
  expect(error).toMatch(
    /do not exist \(row 4 of item refers to kind through the column kind\)\. .* PRAGMA foreign_keys=OFF;/,
  );
  expect((await world.run('lost', 'select * from item')).error).toContain('no such table');
});

test('a dump by DB Browser loads, despite its statement order and multi-row INSERTs with column lists', async () => {
  const dump = `BEGIN TRANSACTION;
DROP TABLE IF EXISTS "child";
CREATE TABLE IF NOT EXISTS "child" ("id" INTEGER, "p" INTEGER, FOREIGN KEY("p") REFERENCES "parent"("id"));
CREATE TABLE IF NOT EXISTS "parent" ("id" INTEGER, PRIMARY KEY("id"));
INSERT INTO "child" ("id","p") VALUES (1,1),
 (2,2);
INSERT INTO "parent" ("id") VALUES (1),
 (2);
CREATE INDEX IF NOT EXISTS "i" ON "child" ("p");
COMMIT;
SELECT sum(p) FROM child;`;
  expect(await world.run('browser', dump)).toEqual({ text: '3\n', error: '' });
});

test('full-text search as written by DB Browser: the rows of the table, and those of its internal tables', async () => {
  const dump = `BEGIN TRANSACTION;
CREATE VIRTUAL TABLE ft USING fts5(body);
CREATE TABLE IF NOT EXISTS "ft_data" (
	"id"	INTEGER,
	"block"	BLOB,
	PRIMARY KEY("id")
);
CREATE TABLE IF NOT EXISTS "ft_content" (
	"id"	INTEGER,
	"c0"	,
	PRIMARY KEY("id")
);
CREATE VIRTUAL TABLE "plain" USING fts5(body);
INSERT INTO "ft" VALUES ('hello world');
INSERT INTO "ft" VALUES ('good bye');
INSERT INTO "plain" VALUES ('without its own tables');
INSERT INTO "ft_data" VALUES (1,'');
INSERT INTO "ft_data" VALUES (10,X'000000000101010001010101');
INSERT INTO "ft_content" VALUES (5,'hello world');
INSERT INTO "ft_content" VALUES (9,'good bye');
COMMIT;
SELECT rowid, body FROM ft('good OR world'); SELECT count(*) FROM plain('tables');`;
  const text = '5|hello world\n9|good bye\n1\n';
  expect(await world.run('browser-search', dump)).toEqual({ text, error: '' });
});

test('a dump that says that it is incomplete is an error', async () => {
  const dump = 'BEGIN TRANSACTION;\nCREATE TABLE t(x);\nROLLBACK; -- due to errors\n';
  expect((await world.run('broken', dump)).error).toMatch(
    /^TX_ABORTED: the dump is incomplete .*\[line 3\]/,
  );
});

describe('INSERTs that are merged into one request', () => {
  const rows = (from: number, to: number): string =>
    Array.from({ length: to - from }, (_, i) => `INSERT INTO t VALUES(${from + i});\n`).join('');

  test('have the same effect as one by one', async () => {
    const log =
      'CREATE TABLE t(x UNIQUE); CREATE TABLE log(x, n); CREATE TRIGGER l AFTER INSERT ON t BEGIN INSERT INTO log SELECT new.x, count(*) FROM t; END;\n';
    const script = `${log}${rows(0, 500)}SELECT changes(), last_insert_rowid();
      SELECT count(*), sum(x = n - 1) FROM log;`;
    expect(await world.run('groups', script)).toEqual({ text: '1|500\n500|500\n', error: '' });
  });

  test('report the line of the bad row, and the rows before it are stored', async () => {
    const failed = await world.run('groups', `\n${rows(500, 600)}${rows(7, 8)}${rows(600, 700)}`);
    expect(failed.error).toMatch(/^SQLITE_CONSTRAINT: UNIQUE .*\[line 102\]$/);
    expect((await world.run('groups', 'SELECT max(x) FROM t')).text).toBe('599\n');
  });

  test('are not repeated outside a transaction that one of them has ended', async () => {
    const script = `CREATE TABLE r(x UNIQUE ON CONFLICT ROLLBACK); CREATE TABLE u(x);
BEGIN; INSERT INTO u VALUES(1);
${rows(0, 9).replaceAll('INTO t', 'INTO r')}${rows(0, 9).replaceAll('INTO t', 'INTO r')}COMMIT;`;
    expect((await world.run('rolled', script)).error).toContain('UNIQUE constraint failed');
    const counts = 'SELECT (SELECT count(*) FROM r), (SELECT count(*) FROM u)';
    expect((await world.run('rolled', counts)).text).toBe('0|0\n');
  });
});

test('the history of migrations is left out of the dump of a saved database, and named', async () => {
  const dump = `PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE __quorate_schema_history (
    seq integer primary key, ns text not null, version integer not null, name text not null
  );
INSERT INTO __quorate_schema_history VALUES(1,'app',1,'0001_note');
INSERT INTO __quorate_schema_history VALUES(2,'app',2,'0002_more');
INSERT INTO __quorate_schema_history VALUES(3,'app',0,'0001_note.drop');
CREATE TABLE note (id INTEGER PRIMARY KEY, text TEXT);
INSERT INTO note VALUES(1,'first');
CREATE INDEX __quorate_schema_history_name on __quorate_schema_history (ns, name);
COMMIT;
SELECT text FROM note; SELECT count(*) FROM sqlite_schema;`;
  const told = vi.spyOn(console, 'error').mockImplementation(() => undefined);
  try {
    expect(await world.run('migrated', dump)).toEqual({ text: 'first\n1\n', error: '' });
    expect(told.mock.calls.join()).toContain('quorate migrate baseline --at 0002_more');
  } finally {
    told.mockRestore();
  }
});

describe('the log of changed rows is left out of the dump of a saved database', () => {
  const ITEM = 'CREATE TABLE item (id INTEGER PRIMARY KEY);';
  const LOG = `${ROW_LOG_TABLES.join(';')}; INSERT INTO ${ROW_LOG} VALUES(1,0,'','[]',NULL,NULL);
    CREATE VIEW ${LOGGED}item as select 1;`;
  const TRIGGER = `CREATE TRIGGER "${ROW_LOG}_after_delete_item" after delete on "item" begin select 1; end;`;

  test('when all of it is loaded', async () => {
    const dump = `PRAGMA foreign_keys=OFF; BEGIN; ${ITEM} ${LOG} ${TRIGGER} COMMIT;`;
    const printed = await world.run('logged', `${dump} SELECT name FROM sqlite_schema;`);
    expect(printed).toEqual({ text: 'item\n', error: '' });
  });

  test('when one table replaces a logged one, which stays logged', async () => {
    const replace = `PRAGMA foreign_keys=OFF; BEGIN; DROP TABLE item; ${ITEM} ${TRIGGER} COMMIT;`;
    const write = `INSERT INTO item VALUES(7); DELETE FROM item; SELECT old, new FROM ${ROW_LOG} WHERE name = 'item';`;
    const printed = await world.run('relogged', ITEM + LOG + replace + write);
    expect(printed).toEqual({ text: '|["7"]\n["7"]|\n', error: '' });
  });
});

test.each<[string, string, RegExp]>([
  ['orphan', 'insert into leaf values(1, 99);', /FOREIGN KEY .*\[line 3\]/],
  ['misspelt', 'insert into laef values(1, 1);', /no such table: .*\[line 3\]/],
])(
  'a bad INSERT fails at once after a transaction that looked like a dump: %s',
  async (name, insert, why) => {
    const tables =
      'create table root(id integer primary key); create table leaf(id, root references root);';
    expect((await world.run(name, `begin; ${tables}\ncommit;\n${insert}`)).error).toMatch(why);
  },
);

test('AUTOINCREMENT counters can be deleted after a transaction that looked like a dump', async () => {
  const script = `begin; create table t(id integer primary key autoincrement); commit;
    insert into t values(7); delete from t; delete from sqlite_sequence;
    insert into t default values; select id from t;`;
  expect(await world.run('counters', script)).toEqual({ text: '1\n', error: '' });
});

test('an error names its line within a long statement', async () => {
  const script = `create table w(x);\n\ninsert into w values\n(1),\n(2),\n(3 4);`;
  expect((await world.run('lines', script)).error).toMatch(
    /near "4": syntax error.*\[line 6, column 4\]$/,
  );
});

test('a dump of libSQL leaves the shadow tables of its vector indexes out', async () => {
  const dump = `PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE doc(id integer primary key, v F32_BLOB(1));
INSERT INTO doc VALUES(1,X'0000803f');
CREATE TABLE libsql_vector_meta_shadow ( name TEXT PRIMARY KEY, metadata BLOB ) WITHOUT ROWID;
INSERT INTO libsql_vector_meta_shadow VALUES('Near',X'01');
CREATE TABLE Near_shadow (index_key  INTEGER , data BLOB, PRIMARY KEY (index_key));
INSERT INTO Near_shadow VALUES(1,X'01');
CREATE TABLE doc_shadow(colour);
INSERT INTO doc_shadow VALUES('grey');
CREATE INDEX Near_shadow_idx ON Near_shadow (index_key);
CREATE INDEX Near on doc(libsql_vector_idx(v));
COMMIT;
select group_concat(name) from sqlite_schema; select * from doc_shadow;
select id from vector_top_k('Near', '[1]', 1);`;
  const text = 'doc,doc_shadow,Near\ngrey\n1\n';
  expect(await world.run('libsql', dump)).toEqual({ text, error: '' });
});
