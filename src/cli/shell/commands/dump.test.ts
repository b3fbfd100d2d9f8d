import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ShellWorld, startShellWorld } from '../../../../test/support/cli/shell-world.ts';
import { hasSqlite3, TRUSTING_SQLITE3 } from '../../../../test/support/engine-pair.ts';

let world: ShellWorld;

beforeAll(async () => {
  world = await startShellWorld();
});

afterAll(() => world.close());

const SCHEMA = `CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, a, b, c AS (a + 1));
CREATE TABLE "a ""b"(x PRIMARY KEY) WITHOUT ROWID;
CREATE INDEX ta ON t(a);
CREATE VIEW v AS SELECT a FROM t;
CREATE TRIGGER tr AFTER INSERT ON t BEGIN DELETE FROM "a ""b"; END;
`;
const ROWS = `INSERT INTO t(a, b) VALUES (2.0, 9007199254740993), (NULL, x'00ff'), ('it''s', '=1\\n' || char(13) || char(10)), (-1.5e300, '');
INSERT INTO "a ""b" VALUES ('Zoë');
`;

const DUMP = `PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, a, b, c AS (a + 1));
INSERT INTO t VALUES(1,2.0,9007199254740993);
INSERT INTO t VALUES(2,NULL,x'00ff');
INSERT INTO t VALUES(3,'it''s',replace(replace('=1\\n\\r(\\n0)','\\r',char(13)),'(\\n0)',char(10)));
INSERT INTO t VALUES(4,-1.5e+300,'');
CREATE TABLE IF NOT EXISTS "a ""b"(x PRIMARY KEY) WITHOUT ROWID;
INSERT INTO "a ""b" VALUES('Zoë');
DELETE FROM sqlite_sequence WHERE name IN ('t');
INSERT INTO sqlite_sequence VALUES('t',4);
CREATE INDEX ta ON t(a);
CREATE VIEW v AS SELECT a FROM t;
CREATE TRIGGER tr AFTER INSERT ON t BEGIN DELETE FROM "a ""b"; END;
COMMIT;
`;

test('a dump contains every value exactly, and can be loaded again', async () => {
  await world.run('dump', SCHEMA + ROWS);
  expect(await world.run('dump', '.dump')).toEqual({ text: DUMP, error: '' });
  expect(await world.run('again', `${DUMP}.dump`)).toEqual({ text: DUMP, error: '' });
  const some = await world.run('dump', '.dump --data-only "a ""b"');
  expect(some.error).toBe('');
  const rows = await world.run('dump', '.dump --data-only --nosys t');
  expect(rows.text.match(/^INSERT/gm)).toHaveLength(4);
  expect(rows.text).not.toContain('CREATE');
});

test('the statements of .schema run in the order in which they are printed', async () => {
  const { text } = await world.run('schema', `${SCHEMA}.schema`);
  expect(text).toContain('CREATE TRIGGER tr');
  expect(await world.run('same-schema', `${text}.schema`)).toEqual({ text, error: '' });
});

test.skipIf(!hasSqlite3)('the sqlite3 program reads it with the same result', async () => {
  const virtual = `CREATE VIRTUAL TABLE docs USING fts5(a); INSERT INTO docs VALUES('one word');`;
  const { text } = await world.run('virtual', `${SCHEMA}${ROWS}${virtual}\n.dump`);
  const look = 'SELECT * FROM t; SELECT count(*) FROM sqlite_schema; PRAGMA integrity_check;';
  const read = (input: string): string =>
    execFileSync('sqlite3', [':memory:'], { input: TRUSTING_SQLITE3 + input, encoding: 'utf8' });
  expect(read(`${text}${look}`)).toBe(read(`${SCHEMA}${ROWS}${virtual}${look}`));
  // Versions of sqlite3 round a huge number differently, and dump indexes before or after views.
  const theirs = read(`${SCHEMA}${ROWS.replace('-1.5e300', '-1.5')}.dump`);
  const ours = (await world.run('theirs', `${theirs}.dump`)).text;
  expect(ours.split('\n').sort()).toEqual(DUMP.replace('-1.5e+300', '-1.5').split('\n').sort());
});

/** Each has its rows elsewhere, or a name that needs care. */
const ODD = `CREATE TABLE counted(id INTEGER PRIMARY KEY AUTOINCREMENT, x);
INSERT INTO counted VALUES(7, 1); DELETE FROM counted;
CREATE VIRTUAL TABLE docs USING fts5(a, b);
INSERT INTO docs(rowid, a, b) VALUES(5, 'one word', 'x');
CREATE TABLE docs_notes(x -- no part of docs
); INSERT INTO docs_notes VALUES(1);
CREATE VIEW noted AS SELECT x FROM docs_notes -- a comment at the end
;
CREATE TABLE "order"("except", rowid); INSERT INTO "order" VALUES(1, 2);
CREATE VIRTUAL TABLE box USING rtree(id, x0, x1); INSERT INTO box VALUES(3, 1, 2);
`;
const SEEN: Readonly<Record<string, string>> = {
  counted: 'BEGIN; INSERT INTO counted(x) VALUES(2); SELECT id FROM counted; ROLLBACK;',
  docs: "SELECT rowid, a, b FROM docs('word');",
  '%note%': 'SELECT docs_notes.x, noted.x FROM docs_notes, noted;',
  order: 'SELECT * FROM "order";',
  box: 'SELECT * FROM box;',
};

test('one table is restored with its rows, and reuses no ids', async () => {
  await world.run('odd', ODD);
  for (const [table, look] of Object.entries(SEEN)) {
    const { text } = await world.run('odd', `.dump ${table}`);
    const again = await world.run(`only-${table.replaceAll('%', '')}`, `${text}\n${look}`);
    expect(again).toEqual(await world.run('odd', look));
    expect(again.text).not.toBe('');
  }
});

test('rows without their table are loaded into existing tables', async () => {
  const schema = ODD.replace(/INSERT.*?;|DELETE.*?;/g, '');
  for (const options of ['--data-only', '--data-only --preserve-rowids']) {
    const { text } = await world.run('odd', `.dump ${options}`);
    const looks = Object.values(SEEN).slice(1).join(' ');
    const filled = await world.run(`filled${options.length}`, `${schema}\n${text}\n${looks}`);
    expect(filled).toEqual({ text: '5|one word|x\n1|1\n1|2\n3|1.0|2.0\n', error: '' });
  }
});

test('a dump includes no counters of tables that do not exist', async () => {
  const kept = `CREATE TABLE kept(id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO kept VALUES(9); DELETE FROM kept;`;
  await world.run('kept', kept);
  const { text } = await world.run('odd', '.dump counted');
  const theirs = text.replace(/DELETE FROM sqlite_sequence.*/, 'DELETE FROM sqlite_sequence;');
  const look = 'SELECT name, seq FROM sqlite_sequence ORDER BY name; DROP TABLE counted;';
  for (const dump of [text, theirs]) {
    expect(await world.run('kept', `${dump}\n${look}`)).toEqual({
      text: 'counted|7\nkept|9\n',
      error: '',
    });
  }
});

test('a dump includes no counters of tables that it leaves out, such as those of locks', async () => {
  const made = `CREATE TABLE __quorate_lock(token INTEGER PRIMARY KEY AUTOINCREMENT, name);
    INSERT INTO __quorate_lock VALUES(7, 'report'); CREATE TABLE item(x); INSERT INTO item VALUES(1);`;
  const { text } = await world.run('locked', `${made}\n.dump`);
  expect(text).not.toContain('sqlite_sequence');
  expect(await world.run('unlocked', `${text}SELECT * FROM item;`)).toEqual({
    text: expect.stringContaining('1'),
    error: '',
  });
});

/** Texts as hexadecimal: Latin-1, a lone surrogate, a cut character, NUL, a byte-order mark, a true U+FFFD, nothing. */
const BYTES = ['4DFC6C6C6572', 'EDA080', '61C3', '610062', 'EFBBBF61', 'EFBFBD', '0AFF27', ''];

test('a dump keeps the bytes of strings that are not UTF-8', async () => {
  const rows = BYTES.map((hex) => `(CAST(x'${hex}' AS TEXT)), (x'${hex}')`).join(', ');
  const made = `CREATE TABLE t(x); INSERT INTO t VALUES ${rows};`;
  const look = 'SELECT typeof(x), hex(x) FROM t;';
  const stored = BYTES.map((hex) => `text|${hex}\nblob|${hex}\n`).join('');
  const { text } = await world.run('bytes', `${made}\n.dump`);
  expect(await world.run('same-bytes', text + look)).toEqual({ text: stored, error: '' });
  if (!hasSqlite3) return;
  const input = text + look;
  expect(execFileSync('sqlite3', [':memory:'], { input, encoding: 'utf8' })).toBe(stored);
});
