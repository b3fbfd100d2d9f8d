import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import {
  type Printed,
  type ShellWorld,
  startShellWorld,
} from '../../../../test/support/cli/shell-world.ts';
import { hasSqlite3 } from '../../../../test/support/engine-pair.ts';
import { longTest } from '../../../../test/support/long-test.ts';
import { directoryForFile } from '../../../../test/support/temporary-directory.ts';
import { CsvReader } from '../csv/csv-reader.ts';

const directory = directoryForFile('import');
const path = join(directory, 'a file.csv');
let world: ShellWorld;
let notes: string[] = [];
let databases = 0;

beforeAll(async () => {
  world = await startShellWorld();
});

beforeEach(() => {
  notes = [];
  vi.spyOn(console, 'error').mockImplementation((text) => void notes.push(String(text)));
});

afterAll(async () => {
  vi.restoreAllMocks();
  await world.close();
});

const TABLE = 'create table item(id integer primary key, name text, price real);';
const LOOK =
  "select id, name, price from item; select count(*) from item where typeof(price) = 'text';";

/** Imports a file into a table `item` of a new database, and shows what is in it. */
function load(content: string | Uint8Array, options = '', before = TABLE): Promise<Printed> {
  writeFileSync(path, content);
  return world.run(`i${++databases}`, `${before}\n.import ${options} "${path}" item\n${LOOK}`);
}

const ROWS = 'id,name,price\n1,Zoë,1.5\n2,"a, ""b""\nc",2\n';
const WANTED = { text: '1|Zoë|1.5\n2|a, "b"\nc|2.0\n0\n', error: '' };
const utf16 = (text: string): Buffer => Buffer.from(`\ufeff${text}`, 'utf16le');

longTest.each<[string, string | Uint8Array]>([
  ['as it should be', ROWS],
  ['a byte-order mark', `\ufeff${ROWS}`],
  ['UTF-16', utf16(ROWS)],
  ['semicolons', ROWS.replaceAll(/,(?! )/g, ';')],
  ['tabs', ROWS.replaceAll(/,(?! )/g, '\t')],
  ['the separator in the first line', `sep=;\n${ROWS.replaceAll(/,(?! )/g, ';')}`],
  ['line ends of Windows', ROWS.replaceAll(/\n(?!c)/g, '\r\n')],
  ['line ends of the old Macintosh', ROWS.replaceAll(/\n(?!c)/g, '\r')],
  ['no line end at the end', ROWS.trimEnd()],
  ['a title above the header', `Prices in May,,\n,,\n${ROWS}`],
  ['empty rows at the end', `${ROWS},,\n,,\n\n`],
  ['empty cells behind the last column', ROWS.replaceAll(/(price|1\.5|,2)\n/g, '$1,,\n')],
  ['another case and blanks in the header', ROWS.replace('id,name', 'ID, Name ')],
  ['no header', ROWS.slice(ROWS.indexOf('\n') + 1)],
  ['blanks behind the separators', ROWS.replaceAll(/,(?! )/g, ', ')],
  ['blanks but before quotes', ROWS.replaceAll(/,(?![ "])/g, ', ')],
  ['another order', 'price,id,name\n1.5,1,Zoë\n2,2,"a, ""b""\nc"\n'],
])('%s gives the same rows', async (_name, content) => {
  expect(await load(content)).toEqual(WANTED);
});

longTest.each<[string, string | Uint8Array, RegExp]>([
  [
    'Windows-1252',
    Buffer.from(ROWS, 'latin1'),
    /a file\.csv line 2 is not valid UTF-8.*1,Zoë,1\.5.*windows-1252/,
  ],
  [
    'a name that no column has',
    'id,name,cost\n1,a,2\n',
    /line 1 looks like a header, but cost cannot be matched/,
  ],
  ['a header in another language', 'Nr,Bezeichnung,Preis\n1,a,2\n', /line 1 looks like a header/],
  ['a cell too many', 'id,name,price\n1,a,b,2\n', /line 2 has 4 cells, but only 3 are expected/],
  [
    'a decimal comma',
    'id;name;price\n1;a;"1.234,5"\n',
    /line 2: "1\.234,5" in column price .*--decimal-comma/,
  ],
  [
    'separators of thousands',
    'id,name,price\n1,a,"1,234.5"\n',
    /line 2: "1,234\.5" in column price/,
  ],
  ['a typographic minus', 'id,name,price\n1,a,\u22122.5\n', /line 2: "\u22122\.5" in column price/],
  ['a debt in brackets', 'id,name,price\n1,a,(2.5)\n', /line 2: "\(2\.5\)" in column price/],
  ['wide digits', 'id,name,price\n1,a,\uff12\uff0e\uff15\n', /is not a number in SQL's format/],
  ['a currency', 'id,name,price\n1,a,$2.5\n', /line 2: "\$2\.5" in column price .*TEXT/],
  [
    'an id that is too long',
    'id,name,price\n12345678901234567890,a,1\n',
    /line 2: the value 12.*rounded/,
  ],
  ['a quote without end', 'id,name,price\n1,"a,2\n3,b,4\n', /a cell begins with a quote/],
  ['a key that is there', 'id,name,price\n1,a,2\n1,b,4\n', /line 3: UNIQUE constraint failed/],
])('%s is refused with its line, and nothing is stored', async (_name, content, message) => {
  const { error } = await load(content);
  expect(error).toMatch(message);
  expect((await world.run(`i${databases}`, 'select count(*) from item')).text).toBe('0\n');
});

test('refused files can be read with the option that the message names', async () => {
  const comma = await load('id;name;price\n1;a;-1.234,5\n', '--decimal-comma');
  expect(comma).toEqual({ text: '1|a|-1234.5\n0\n', error: '' });
  const foreign = await load('Nr,Bezeichnung,Preis\n1,a,2\n', '--csv --skip 1');
  expect(foreign).toEqual({ text: '1|a|2.0\n0\n', error: '' });
  const nothing = await load('id,name,price\n1,,\n', "--null ''");
  expect(nothing).toEqual({ text: '1||\n0\n', error: '' });
  writeFileSync(path, Buffer.from(ROWS, 'latin1'));
  const script = `.encoding windows-1252\n${TABLE}\n.import "${path}" item\n${LOOK}`;
  expect(await world.run('latin', script)).toEqual(WANTED);
});

longTest.each<[string, string, string]>([
  ['INTEGER', '9223372036854775807', 'integer|9223372036854775807'],
  ['INTEGER', '9007199254740993.0', ''],
  ['DECIMAL(20,9)', '1234567890.123456789', ''],
  ['DECIMAL(20,9)', '1234567890.50000000000', 'real|1234567890.5'],
  // As programs print the float 0.1.
  ['NUMERIC', '0.1000000000000000055511151231257827', 'real|0.1'],
  ['REAL', '1234567890.123456789', 'real|1234567890.1234567'],
  ['TEXT', '12345678901234567890', 'text|12345678901234567890'],
  ['', '12345678901234567890', 'text|12345678901234567890'],
])('a column of the type %s has all digits of %s, or refuses it', async (type, number, stored) => {
  writeFileSync(path, `a\n${number}\n`);
  const script = `create table t(a ${type});\n.import "${path}" t\nselect typeof(a), a from t;`;
  const { text, error } = await world.run(`i${++databases}`, script);
  expect(text.trim()).toBe(stored);
  expect(/has more digits than SQLite can store/.test(error)).toBe(stored === '');
});

test('a long string in a numeric column is read in one pass', async () => {
  const texts = [`1${' '.repeat(300_000)}x`, `${'1'.repeat(300_000)}x`];
  writeFileSync(path, `a\n${texts.join('\n')}\n`);
  const script = `create table t(a integer);\n.import "${path}" t\nselect a from t;`;
  const wanted = { text: `${texts.join('\n')}\n`, error: '' };
  expect(await world.run(`i${++databases}`, script)).toEqual(wanted);
});

test('a file with one column may contain other separators in its values', async () => {
  for (const rows of [
    ['a', 'b;'],
    ['x;y', 'b', 'c'],
    ['a', 'b', '1|2|3'],
    ['sep=;', 'a\tb'],
  ]) {
    writeFileSync(path, `name\n${rows.join('\n')}\n`);
    const script = `.import "${path}" t\nselect name from t;`;
    const wanted = { text: `${rows.join('\n')}\n`, error: '' };
    expect(await world.run(`i${++databases}`, script)).toEqual(wanted);
  }
});

const TITLES = [
  ['tconst', 'title', 'genres'],
  ['tt1', 'Carmencita', 'Documentary,Short'],
  ['tt2', '"Shaft" in Africa', 'Action,Crime'],
  ['tt3', '"Tis so', 'Drama'],
  ['tt4', 'a 5" pipe', 'Drama'],
];

longTest.each(['\t', ';', '|'])(
  'texts that begin with a quote are stored unchanged, between %j',
  async (separator) => {
    const lines = TITLES.map((row) => `${row.join(separator)}\n`);
    writeFileSync(path, lines.join(''));
    const script = `.import "${path}" t\n.separator ::\nselect * from t;`;
    const wanted = TITLES.slice(1).map((row) => `${row.join('::')}\n`);
    expect(await world.run(`i${++databases}`, script)).toEqual({
      text: wanted.join(''),
      error: '',
    });
  },
);

longTest.each<[string, string, RegExp]>([
  [
    'a cell in quotes, then a quote in a text',
    'a\tb\n"x"\t1\n"y" z\t2\n',
    /line 3, column \d: .*Line 2 shows that this file encloses/,
  ],
  [
    'a quote in a text, then a cell in quotes',
    'a\tb\n"y" z\t1\n"x"\t2\n',
    /line 3, column \d: the cell "x" is enclosed in quotes/,
  ],
  [
    'a quote in the last text of a row, then a cell in quotes',
    'a\tb\n1\t"y" z\n2\t"x"\n',
    /line 3, column \d: the cell "x" is enclosed in quotes/,
  ],
  ['quotes that are not doubled', 'a;b\n"y "or" z";1\n', /line 2, column 1: .*double each quote/],
  [
    'single quotes in two rows',
    'a\tb\n"x\t1\ny"\t2\n',
    /line 2, column 1: a quoted cell contains both tabs/,
  ],
  ['a quote without end', 'a\tb\n"x\t1\ny\t2\n', /line 2, column 1: a cell begins with a quote/],
])('%s: refused, and --no-quotes reads them as data', async (_name, content, message) => {
  writeFileSync(path, content);
  const refused = await world.run(`i${++databases}`, `.import "${path}" t`);
  expect(refused.error).toMatch(message);
  expect(refused.error).toContain('--no-quotes');
  const script = `.import --no-quotes "${path}" t\n.separator "\\t"\nselect * from t;`;
  const text = content.slice(content.indexOf('\n') + 1).replaceAll(';', '\t');
  expect(await world.run(`i${databases}`, script)).toEqual({ text, error: '' });
});

test('quotes have the same meaning however the file is split into chunks', () => {
  const rows = 'a\tb\n1\t"Shaft" in Africa\n2\t"Tis\n';
  const cells = 'a\tb\n1\t"x ""y"" z"\n2\t""\n';
  const read = (text: string, length: number): (readonly string[])[] => {
    const reader = new CsvReader('\t');
    const found = [];
    for (let at = 0; at < text.length; at += length)
      found.push(...reader.add(text.slice(at, at + length)));
    return [...found, ...reader.end()].map((row) => row.cells);
  };
  for (let length = 1; length < rows.length; length++) {
    expect(read(rows, length)).toEqual([
      ['a', 'b'],
      ['1', '"Shaft" in Africa'],
      ['2', '"Tis'],
    ]);
    expect(read(cells, length)).toEqual([
      ['a', 'b'],
      ['1', 'x "y" z'],
      ['2', ''],
    ]);
  }
});

longTest.each<[string, string, string]>([
  ['BOOLEAN', 'TRUE,false,t,F,Yes,no,on,off,1,0', '1,0,1,0,1,0,1,0,1,0'],
  ['INTEGER', 'TRUE,False, true ,1,0', '1,0,1,1,0'],
  ['TINYINT(1)', 'true,FALSE', '1,0'],
  ['REAL', 'TRUE,FALSE', '1.0,0.0'],
  ['TEXT', 'TRUE,no', "'TRUE','no'"],
  ['BOOLEAN', 'WAHR', ''],
  ['INTEGER', 'yes', ''],
  ['INT', 'f', ''],
])('in a column of the type %s, %s is stored as %s', async (type, cells, stored) => {
  writeFileSync(path, `a\n${cells.replaceAll(',', '\n')}\n`);
  const script = `create table t(a ${type});\n.import "${path}" t\nselect group_concat(quote(a)) from t;`;
  const { text, error } = await world.run(`i${++databases}`, script);
  expect(text.trim()).toBe(stored);
  expect(/line 2: .*which SQL treats as false/.test(error)).toBe(stored === '');
});

test('strings in numeric columns are stored and reported', async () => {
  const { text } = await load('id,name,price\n1,a,n/a\n2,b,\n3,c,1\n');
  expect(text).toBe('1|a|n/a\n2|b|\n3|c|1.0\n2\n');
  expect(notes).toEqual([
    `${path}: 2 cells in numeric columns are not numbers, and were stored as strings (first in line 2: "n/a"). To store such a value as NULL, import with --null TEXT`,
  ]);
});

test('a table with generated columns can be loaded from its own export', async () => {
  const table =
    "(id integer primary key, n int, double int as (n * 2) stored, label text as ('no ' || id), note text)";
  const insert = "insert into a(n, note) values (4, 'x'), (5, 'y');";
  for (const headers of ['on', 'off']) {
    const written = `.mode csv\n.headers ${headers}\n.once "${path}"\nselect * from a;`;
    const script = `create table a${table}; create table b${table}; ${insert}\n${written}\n.import "${path}" b\n.mode list\n.headers off\nselect * from b;`;
    const wanted = { text: '1|4|8|no 1|x\n2|5|10|no 2|y\n', error: '' };
    expect(await world.run(`i${++databases}`, script)).toEqual(wanted);
    // Other programs leave out generated columns.
    writeFileSync(path, '3,6,z\n');
    const more = `.import "${path}" b\n.mode list\nselect * from b where id = 3;`;
    expect(await world.run(`i${databases}`, more)).toEqual({ text: '3|6|12|no 3|z\n', error: '' });
  }
});

test('a separator of several characters, which results may have, is refused', async () => {
  writeFileSync(path, 'a,b\n1,12:30\n');
  const script = `.import "${path}" t\n.mode quote\nselect * from t;`;
  const refused = await world.run(`i${++databases}`, `.separator "::"\n${script}`);
  expect(refused.error).toMatch(/^USAGE: .*"::"; type \.mode csv to reset it/);
  const wanted = { text: "'1','12:30'\n", error: '' };
  const again = `.separator "::"\n.mode csv\n${script}`;
  expect(await world.run(`i${databases}`, again)).toEqual(wanted);
});

longTest.each(['\t', ';', '|'])('%j between quotes is no separator', async (sign) => {
  writeFileSync(path, `"lamp${sign} blue",5\n"chair${sign} red",7\n`);
  const script = `create table t(a text, b);\n.import "${path}" t\n.mode csv\nselect * from t;`;
  const text = `a,b\nlamp${sign} blue,5\nchair${sign} red,7\n`;
  expect(await world.run(`i${++databases}`, script)).toEqual({ text, error: '' });
});

test('--skip 0 reads a row with the names of the columns as data', async () => {
  writeFileSync(path, 'a,b\nb,a\n');
  const script = `create table t(a, b);\n.import --skip 0 "${path}" t\nselect * from t;`;
  expect(await world.run(`i${++databases}`, script)).toEqual({ text: 'a|b\nb|a\n', error: '' });
});

test("in a one-column file, a later row that equals the column's name is data, not a header", async () => {
  writeFileSync(path, 'apple\nword\nzebra\n');
  const script = `create table t(word);\n.import "${path}" t\nselect * from t;`;
  const wanted = { text: 'apple\nword\nzebra\n', error: '' };
  expect(await world.run(`i${++databases}`, script)).toEqual(wanted);
});

test('the only row of a file may lack its line break', async () => {
  writeFileSync(path, '1;x');
  const script = `create table t(a, b);\n.import "${path}" t\nselect * from t;`;
  expect(await world.run(`i${++databases}`, script)).toEqual({ text: '1|x\n', error: '' });
});

test('a column of blobs can be loaded from its own export', async () => {
  const script = `create table t(a blob); insert into t values(x'00ff'), (x''), ('x''0'), ('text');
.mode csv\n.once "${path}"\nselect * from t;
delete from t;\n.import "${path}" t\n.mode list\nselect quote(a) from t;`;
  const wanted = { text: "X'00FF'\nX''\n'x''0'\n'text'\n", error: '' };
  expect(await world.run(`i${++databases}`, script)).toEqual(wanted);
});

test('vectors, other blobs and infinite numbers keep their types in an export and import', async () => {
  const script = `create table t(a FLOAT32(1), b F32_BLOB(1), c, d uuid, e real, f numeric, g text, h text);
insert into t values(vector32('[1]'), vector32('[2]'), x'01', x'02', 9e999, -9e999, 'x''03''', 'Inf');
.mode csv\n.once "${path}"\nselect * from t;
delete from t;\n.import "${path}" t\n.mode quote\nselect * from t;`;
  const text = "x'0000803f',x'00000040',x'01',x'02',9e999,-9e999,'x''03''','Inf'\n";
  expect(await world.run(`i${++databases}`, script)).toEqual({ text, error: '' });
});

test('a point that may separate thousands is reported', async () => {
  const table = 'create table item(id integer primary key, name text, price integer);';
  const content = 'id;name;price\n1;a;1.234\n2;b;7\n3;c;0.125\n';
  expect((await load(content, '', table)).text).toBe('1|a|1.234\n2|b|7\n3|c|0.125\n0\n');
  expect(notes).toEqual([expect.stringMatching(/line 2 has 1\.234 .*--decimal-comma$/)]);
  const meant = await load('id;name;price\n1;a;1.234\n2;b;7\n', '--decimal-comma', table);
  expect(meant.text).toBe('1|a|1234\n2|b|7\n0\n');
  expect(notes).toHaveLength(1);
});

test('missing cells become NULL and are reported', async () => {
  expect(await load('id,name,price\n1,a\n2\n')).toEqual({ text: '1|a|\n2||\n0\n', error: '' });
  expect(notes).toEqual([
    `${path}: 2 rows have fewer cells than the header; the missing values were stored as NULL`,
  ]);
});

test('with --null an empty cell is NULL, and a quoted empty string is not', async () => {
  writeFileSync(path, 'a,b\n,""\n"",\n1,2\n');
  const look = 'select quote(a), quote(b) from t;';
  const script = `.import --null '' "${path}" t\n${look}\n.mode csv\n.headers off`;
  const wanted = { text: "NULL|''\n''|NULL\n'1'|'2'\n", error: '' };
  expect(await world.run(`i${++databases}`, script)).toEqual(wanted);
});

longTest.each([10, 9000])('in a file of %i rows, each may refer to a later one', async (rows) => {
  const table = 'create table person(id integer primary key, boss integer references person);';
  const lines = Array.from({ length: rows }, (_, i) => `${i + 1},${i + 1 < rows ? i + 2 : ''}`);
  writeFileSync(path, `id,boss\n${lines.join('\n')}\n`);
  const script = `${table}\n.import --null '' "${path}" person\nselect count(boss) from person;`;
  expect(await world.run(`i${++databases}`, script)).toEqual({ text: `${rows - 1}\n`, error: '' });
  writeFileSync(path, `id,boss\n${lines.join('\n')}${rows + 1}\n`);
  const { error } = await world.run(`i${++databases}`, script);
  const row = `row ${rows} of person refers to person`;
  const line = `line ${rows + 1}: FOREIGN KEY constraint failed: the column boss refers to a row that does not exist in person`;
  expect(error).toContain(line);
  expect(error).toContain('nothing was imported');
  const inside = script.replace('.import', 'begin;\n.import').replace('select', 'commit; select');
  expect((await world.run(`i${++databases}`, inside)).error).toContain(row);
});

longTest.each<[string, string, string]>([
  ['STRING', '007', ''],
  ['STRING', '+4930', ''],
  ['STRING', '1.10', ''],
  ['STRING', '1e3', ''],
  ['STRING', '-0', ''],
  ['STRING', ' 5', ''],
  ['STRING', '120.5', '120.5'],
  ['STRING', '-10', '-10'],
  ['STRING', '0.5', '0.5'],
  ['STRING', 'a 007', 'a 007'],
  ['ENUM', 'true', 'true'],
  ['INET', '127.0.0.1', '127.0.0.1'],
  ['UUID', '00000000000000000000000000000001', ''],
  ['TIME', '0930', ''],
  ['DATE', '20240105', '20240105'],
  ['STRING TEXT', '007', '007'],
])(
  'a column of the type %s has the text %s unchanged, or refuses it',
  async (type, text, stored) => {
    writeFileSync(path, `a\n${text}\n`);
    const script = `create table t(a ${type});\n.import "${path}" t\nselect a from t;`;
    const found = await world.run(`i${++databases}`, script);
    expect(found.text).toBe(stored && `${stored}\n`);
    expect(/line 2: .* would become the number .* TEXT/.test(found.error)).toBe(stored === '');
  },
);

test('a separator at the end of some rows, which may be part of a value, is reported', async () => {
  const text = 'name\nHello,\nWorld\n"Good, bye,"\n';
  writeFileSync(path, text);
  const script = `.import "${path}" t\nselect * from t;`;
  const wanted = { text: 'Hello\nWorld\nGood, bye,\n', error: '' };
  expect(await world.run(`i${++databases}`, script)).toEqual(wanted);
  expect(notes).toEqual([
    `${path}: 1 rows end with an extra separator, which was ignored (first in line 2). If the separator is part of a value, enclose that value in quotes`,
  ]);
  // Spreadsheets write the same empty columns in all rows.
  writeFileSync(path, 'name,\nHello,\nWorld,\n');
  await world.run(`i${++databases}`, script);
  expect(notes).toHaveLength(1);
});

test('a file without rows is reported', async () => {
  for (const content of ['', 'id,name,price\n']) expect((await load(content)).text).toBe('0\n');
  expect(notes).toEqual([1, 2].map(() => `${path}: the file contains no data rows`));
});

test('a missing table is created with the columns of the header', async () => {
  const { text } = await load('id,name,price,name,\n1,a,2,b,c\n', '', '.mode list');
  expect(text).toBe('1|a|2\n1\n');
  const schema = await world.run(`i${databases}`, '.schema item');
  expect(schema.text).toBe(
    'CREATE TABLE "item"("id" TEXT, "name" TEXT, "price" TEXT, "name_2" TEXT, "column5" TEXT);\n',
  );
  const titled = await load('Prices,,\nid,name,price\n1,a,2\n', '', '.mode list');
  expect(titled.error).toMatch(/line 1 has 1 cells, but later lines have 3\. .*--skip 1/);
});

test.skipIf(!hasSqlite3)('stores the same values as the sqlite3 program', async () => {
  const content = 'a,b,c\n1,,x\n"",07,"1e3"\n 5 ,"q""q", z\n';
  writeFileSync(path, content);
  const look = 'select quote(a), quote(b), quote(c) from t;';
  const script = `.import --csv "${path}" t\n${look}\ncreate table u(a integer, b, c real);\n`;
  const into = `.import --csv --skip 1 "${path}" u\n${look.replace('from t', 'from u')}`;
  const wanted = execFileSync('sqlite3', [':memory:'], { input: script + into, encoding: 'utf8' });
  expect(await world.run('same', script + into)).toEqual({ text: wanted, error: '' });
});

test('either all rows of a transaction are stored, or none', async () => {
  writeFileSync(path, 'id,name,price\n5,a,2\n5,b,4\n');
  const script = `${TABLE} begin; insert into item values(1, 'kept', 0);\n.import "${path}" item`;
  expect((await world.run('part', script)).error).toContain('nothing was imported');
});

test('the encoding can be given with the file, and applies only to that file', async () => {
  const latin = Buffer.from('id,name,price\n1,Zoë,1.5\n', 'latin1');
  const { text, error } = await load(latin, '--encoding windows-1252');
  expect([text, error]).toEqual(['1|Zoë|1.5\n0\n', '']);
  const twice = `.import "${path}" more`;
  const after = await load(latin, '--encoding latin1', `${TABLE}\n.encoding`);
  expect(after.text).toBe('utf-8\n1|Zoë|1.5\n0\n');
  expect(
    (await world.run('twice', `.import --encoding latin1 "${path}" one\n${twice}`)).error,
  ).toContain('TEXT_UNREADABLE');
  expect((await load(latin, '--encoding klingon')).error).toContain('unknown encoding "klingon"');
});

longTest.each([
  ["x'0000803f'", 'dimensions are different: 1 != 2'],
  ['', "must start with '['"],
])('an error names the column of the wrong vector %j', async (cell, message) => {
  const table = `create table item(id, near F32_BLOB(2), other BLOB);
    create index item_near on item(libsql_vector_idx(near));`;
  const { error } = await load(`id,near,other\n1,"[1,2]",\n2,${cell},\n`, '', table);
  expect(error).toContain(`${path} line 3: `);
  expect(error).toContain(`${message}: the table has vectors in the column near`);
});

const KEYS = `create table kind(id integer primary key); insert into kind values (1);
create table item(id integer primary key, name unique on conflict fail, maker references kind, kind references kind,
  owner integer references kind deferrable initially deferred, code unique on conflict rollback);`;

longTest.each<[string, string, string]>([
  [
    'a word as id',
    'x,n,1,1,1,c',
    'line 702: datatype mismatch: the column id is an INTEGER PRIMARY KEY',
  ],
  [
    'a missing parent',
    '9999,n,1,2,1,c',
    'line 702: FOREIGN KEY constraint failed: the column kind refers to a row that does not exist in kind',
  ],
  [
    'a deferred key',
    '9999,n,1,1,2,c',
    'line 702: FOREIGN KEY constraint failed: the column owner refers to a row that does not exist in kind',
  ],
  ['ON CONFLICT FAIL', '9999,n699,1,1,1,c', 'line 702: UNIQUE constraint failed: item.name'],
  ['ON CONFLICT ROLLBACK', '9999,n,1,1,1,c699', 'to 703: UNIQUE constraint failed: item.code'],
  [
    'a cell too many',
    '9999,n,1,1,1,c,,more',
    'line 702 has 8 cells, but only 6 are expected: there is no column for "more" in cell 8',
  ],
  ['an open quote', '9999,n,"1', 'line 702, column 3: a cell begins with a quote'],
])('an error names the file, line and column: %s', async (_name, bad, message) => {
  const rows = Array.from({ length: 700 }, (_, i) => `${i},n${i},1,1,1,c${i}\n`).join('');
  const { error } = await load(
    `id,name,maker,kind,owner,code\n${rows}${bad}\n800,z,1,1,1,z\n`,
    '',
    KEYS,
  );
  expect(error).toContain(`${path} line`);
  expect(error).toContain(message);
  expect((await world.run(`i${databases}`, 'select count(*) from item')).text).toBe('0\n');
});
