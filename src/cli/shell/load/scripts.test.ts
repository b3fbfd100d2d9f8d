import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import {
  type Printed,
  type ShellWorld,
  startShellWorld,
} from '../../../../test/support/cli/shell-world.ts';
import { directoryForFile } from '../../../../test/support/temporary-directory.ts';

const directory = directoryForFile('scripts');
const path = join(directory, 'script.sql');
let world: ShellWorld;
let databases = 0;

beforeAll(async () => {
  world = await startShellWorld();
  vi.spyOn(console, 'error').mockImplementation(() => undefined);
});

afterAll(async () => {
  vi.restoreAllMocks();
  await world.close();
});

/** Reads a file in a new database, on which `before` has run. */
function read(script: string, before = ''): Promise<Printed> {
  writeFileSync(path, script);
  return world.run(`s${++databases}`, `${before}\n.read ${path}`);
}

/** Returns what a query prints in the database of the last `read`. */
async function seen(sql: string): Promise<string> {
  const { text, error } = await world.run(`s${databases}`, sql);
  return error || text;
}

describe('an export of D1', () => {
  const PRAGMA = 'PRAGMA defer_foreign_keys=TRUE;\n';
  const POST = `CREATE TABLE IF NOT EXISTS "post" (id INTEGER PRIMARY KEY AUTOINCREMENT, author REFERENCES person);\n`;
  const POSTS = 'INSERT INTO "post" ("id","author") VALUES(1,1);\n';
  const PERSON = 'CREATE TABLE person (id INTEGER PRIMARY KEY, pinned REFERENCES post);\n';
  const PEOPLE = 'INSERT INTO "person" VALUES(1,1);\n';
  const COUNTER = `DELETE FROM sqlite_sequence;\nINSERT INTO "sqlite_sequence" VALUES('post',5);\n`;
  const WHOLE = PRAGMA + POST + POSTS + PERSON + PEOPLE + COUNTER;

  test.each([
    ['as D1 writes it', WHOLE, ''],
    ['with counters before a table', PRAGMA + POST + POSTS + COUNTER + PERSON + PEOPLE, ''],
    ['without its schema', PRAGMA + POSTS + PEOPLE + COUNTER, POST + PERSON],
    ['followed by a command', `${WHOLE}.quit\n`, ''],
    ['followed by a transaction', `${WHOLE}BEGIN; DELETE FROM sqlite_sequence; ROLLBACK;`, ''],
  ])('loads %s', async (_name, script, before) => {
    expect(await read(script, before)).toEqual({ text: '', error: '' });
    const look = 'SELECT * FROM post, person, sqlite_sequence; PRAGMA foreign_key_check;';
    expect(await seen(look)).toBe('1|1|1|1|post|5\n');
  });

  test.each([
    [
      'a missing parent',
      'INSERT INTO "post" VALUES(2,9);',
      /row 2 of post refers to person through the column author/,
    ],
    ['a cut statement', 'INSERT INTO "post" VALUES(2,', /incomplete input.*script\.sql line 8/],
  ])('leaves nothing behind after %s', async (_name, last, message) => {
    expect((await read(WHOLE + last)).error).toMatch(message);
    expect(await seen('SELECT name FROM sqlite_schema')).toBe('');
  });

  test('is not confused with other scripts that begin with its pragma', async () => {
    const rebuild = `${PRAGMA}PRAGMA foreign_keys=OFF; CREATE TABLE t(x); SELECT * FROM pragma_foreign_keys; nonsense;`;
    expect(await read(rebuild)).toMatchObject({ text: '0\n' });
    expect(await seen('SELECT name FROM sqlite_schema')).toBe('t\n');
    expect(await read(`${PRAGMA}BEGIN; CREATE TABLE t(x); COMMIT;`)).toEqual({
      text: '',
      error: '',
    });
  });
});

describe('the next id of a table that a script replaces', () => {
  const TABLE = 'CREATE TABLE Bill (id INTEGER PRIMARY KEY AUTOINCREMENT);';
  const OFF = 'PRAGMA foreign_keys = OFF;';
  const ROW = 'INSERT INTO bill VALUES(2);';
  const counter = (seq: number): string => `INSERT INTO sqlite_sequence VALUES('Bill',${seq});`;

  test.each([
    ['follows the old ids', OFF, ROW, 6],
    ['follows the old ids if the dump has a lower counter', OFF, ROW + counter(3), 6],
    ['follows a higher counter of the dump', OFF, counter(8), 9],
    ['is 1 if the table stays empty', OFF, '', 1],
    ['is as in SQLite if foreign keys are on', '', ROW, 3],
  ])('%s', async (_name, setting, rows, next) => {
    const script = `${setting} BEGIN; DROP TABLE IF EXISTS bill; ${TABLE} ${rows} COMMIT;`;
    expect((await read(script, `${TABLE} INSERT INTO bill VALUES (5);`)).error).toBe('');
    expect(await seen('INSERT INTO bill DEFAULT VALUES RETURNING id')).toBe(`${next}\n`);
  });
});

describe('an error of .read names the file, line and column', () => {
  const TABLES = `CREATE TABLE kind (id INTEGER PRIMARY KEY); INSERT INTO kind VALUES (1);
    CREATE TABLE item (id INTEGER PRIMARY KEY, maker REFERENCES kind, kind REFERENCES kind, code UNIQUE ON CONFLICT ROLLBACK);`;
  const rows = (last: string): string =>
    `INSERT INTO item VALUES\n(1,1,1,'a'),\n(2,1,1,'b'), ${last},\n(4,1,1,'d');`;
  const single = (code: string, id: number): string =>
    `INSERT INTO item VALUES(${id},1,1,'${code}');\n`;

  test.each([
    ["\nSELECT 'ë'; SELECT 'ë' FORM item;", 'syntax error', 'line 2, column 29'],
    ['SELECT id,\n  missing FROM item;', 'no such column', 'line 2, column 3'],
    [
      "\nINSERT INTO item VALUES ('x', 1, 1, date());",
      'the column id is an INTEGER PRIMARY KEY',
      'line 2',
    ],
    [
      'INSERT INTO item SELECT 1, 1, 7, 1;',
      'the column kind refers to a row that does not exist in kind',
      'line 1',
    ],
    [rows("('x',1,1,'c')"), 'datatype mismatch: the column id', 'line 3, column 14'],
    [
      rows("(3,7,1,'c')"),
      'the column maker refers to a row that does not exist in kind',
      'line 3, column 14',
    ],
    [`BEGIN; ${rows("(1,1,1,'c')")}`, 'UNIQUE constraint failed: item.id', 'line 3, column 14'],
    [rows("(3,1,1,'a')"), 'UNIQUE constraint failed: item.code', 'line 1'],
    [`BEGIN;\n${[...'abac'].map(single).join('')}SELECT 1;`, 'failed: item.code', 'lines 2 to 5'],
  ])('%j', async (script, message, position) => {
    const { error } = await read(script, TABLES);
    expect(error).toContain(message);
    expect(error).toContain(`[${path} ${position}]`);
    // The search for the row and column has stored nothing.
    expect(await seen('SELECT count(*) FROM item')).toBe('0\n');
  });
});
