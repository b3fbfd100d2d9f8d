import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import {
  type Printed,
  type ShellWorld,
  startShellWorld,
} from '../../../../test/support/cli/shell-world.ts';
import { longTest } from '../../../../test/support/long-test.ts';
import { directoryForFile } from '../../../../test/support/temporary-directory.ts';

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
  ['gzip', gzipSync(ROWS)],
  ['punctuation in the header', ROWS.replace('id,name,price', 'I.D.,"Name:",Price ($)')],
  ['a title that names a column', `Price\n${ROWS}`],
  ['a title with another separator', `Prices, May\n${ROWS.replaceAll(/,(?! )/g, ';')}`],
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
    /line 1 is not a header of this table, because "cost" cannot be matched/,
  ],
  ['a header in another language', 'Nr,Bezeichnung,Preis\n1,a,2\n', /line 1 is not a header/],
  ['a file without a header', '1,a,2\n', /line 1 is not a header.*--separator.*--skip 1.*--skip 0/],
  ['a wrong header below a title', 'May\nid;name;cost\n1;a;2\n', /line 2 .*"cost".*--skip 2/],
  [
    'a row that was appended in UTF-16',
    Buffer.concat([Buffer.from('name\r\na\r\n'), Buffer.from('b\r\n', 'utf16le')]),
    /line 3 has NUL characters.*UTF-16/,
  ],
  ['an incomplete gzip file', gzipSync(ROWS).subarray(0, -4), /damaged or incomplete gzip file/],
  ['a workbook', 'PK\x03\x04', /compressed with zip.*> unpacked\.txt.*save its sheet as CSV/],
  ['a word as a number', 'id,name,price\n1,a,n/a\n', /line 2, column price: "n\/a" .*--null/],
  ['a cell too many', 'id,name,price\n1,a,b,2\n', /line 2 has 4 cells, but only 3 are expected/],
  [
    'a decimal comma',
    'id;name;price\n1;a;"1.234,5"\n',
    /line 2, column price: "1\.234,5" .*--decimal-comma/,
  ],
  ['separators of thousands', 'id,name,price\n1,a,"1,234.5"\n', /line 2, column price: "1,234\.5"/],
  ['a typographic minus', 'id,name,price\n1,a,\u22122.5\n', /line 2, column price: "\u22122\.5"/],
  ['a debt in brackets', 'id,name,price\n1,a,(2.5)\n', /line 2, column price: "\(2\.5\)"/],
  ['wide digits', 'id,name,price\n1,a,\uff12\uff0e\uff15\n', /is not a number/],
  ['a currency', 'id,name,price\n1,a,$2.5\n', /line 2, column price: "\$2\.5" .*item\.price=text/],
  [
    'an id that is too long',
    'id,name,price\n12345678901234567890,a,1\n',
    /line 2, column id: "12.*64 bits/,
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
  ['INTEGER', '9007199254740993.0', 'integer|9007199254740993'],
  ['DECIMAL(20,9)', '1234567890.123456789', ''],
  ['DECIMAL(20,9)', '1234567890.50000000000', 'real|1234567890.5'],
  ['REAL', '1234567890.123456789', 'real|1234567890.1234567'],
  ['TEXT', '12345678901234567890', 'text|12345678901234567890'],
  ['', '12345678901234567890', 'text|12345678901234567890'],
])('a column of the type %s has all digits of %s, or refuses it', async (type, number, stored) => {
  writeFileSync(path, `a\n${number}\n`);
  const script = `create table t(a ${type});\n.import "${path}" t\nselect typeof(a), a from t;`;
  const { text, error } = await world.run(`i${++databases}`, script);
  expect(text.trim()).toBe(stored);
  expect(/has more digits than a double holds/.test(error)).toBe(stored === '');
});

test('a long string in a numeric column is read in one pass', async () => {
  const texts = [`1${' '.repeat(300_000)}x`, `${'1'.repeat(300_000)}x`];
  writeFileSync(path, `a\n${texts.join('\n')}\n`);
  const script = `create table t(a integer);\n.import --store t.a=text "${path}" t\nselect a from t;`;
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

longTest.each<[string, string, string]>([
  ['BOOLEAN', 'TRUE,false,t,F,Yes,no,on,off,1,0', '1,0,1,0,1,0,1,0,1,0'],
  ['INTEGER', 'TRUE,False, true ,1,0', '1,0,1,1,0'],
  ['TINYINT(1)', 'true,FALSE', '1,0'],
  ['REAL', 'TRUE,FALSE', '1.0,0.0'],
  ['TEXT', 'TRUE,no', "'TRUE','no'"],
  ['BOOLEAN', 'WAHR', ''],
  ['INTEGER', 'yes', ''],
  ['INT', 'f,t', '0,1'],
])('in a column of the type %s, %s is stored as %s', async (type, cells, stored) => {
  writeFileSync(path, `a\n${cells.replaceAll(',', '\n')}\n`);
  const script = `create table t(a ${type});\n.import "${path}" t\nselect group_concat(quote(a)) from t;`;
  const { text, error } = await world.run(`i${++databases}`, script);
  expect(text.trim()).toBe(stored);
  expect(/line 2, column a: .* is not/.test(error)).toBe(stored === '');
});

test('an empty cell is NULL, except in a TEXT column', async () => {
  writeFileSync(path, 'a,b,c,d,e\nx,,,,\n,1,,,\n');
  const script = `create table t(a text, b integer, c datetime, d, e blob);\n.import "${path}" t\n.mode quote\nselect * from t;`;
  const text = "'x',NULL,NULL,NULL,NULL\n'',1,NULL,NULL,NULL\n";
  expect(await world.run(`i${++databases}`, script)).toEqual({ text, error: '' });
  writeFileSync(path, 'a,b,c,d,e\n"","","","",""\n');
  const quoted = { text: "'',NULL,NULL,'',NULL\n", error: '' };
  expect(await world.run(`i${++databases}`, script)).toEqual(quoted);
});

test("a row of empty cells is skipped, and with --null '' it is a row of NULLs", async () => {
  writeFileSync(path, 'a,b\n1,x\n,\n\n2,\n');
  const run = (options: string): Promise<Printed> =>
    world.run(`i${++databases}`, `.import ${options} "${path}" t\n.mode quote\nselect * from t;`);
  expect((await run('')).text).toBe("'1','x'\n'2',''\n");
  expect(notes).toEqual([`${path}: skipped 2 empty rows. To keep rows of NULLs, pass --null ''`]);
  expect((await run("--null ''")).text).toBe("'1','x'\nNULL,NULL\n'2',NULL\n");
});

test('the text for NULL may begin with a dash, and an option may have only one', async () => {
  const { text } = await load('id,name,price\n1,a,-999\n', '-csv -v --null -999');
  expect(text).toBe('1 rows\n1|a|\n0\n');
});

test("PostgreSQL's blobs and times are converted, or refused with advice that works", async () => {
  writeFileSync(path, 'b,at,made\n\\x00ff,2026-07-01 14:00:00.0009+02,2026-07-01 14:00:00+02\n');
  const run = (options: string): Promise<Printed> =>
    world.run(
      `i${++databases}`,
      `create table t(b blob, at integer, made datetime);\n.import ${options} "${path}" t\n.mode quote\nselect * from t;`,
    );
  expect((await run('')).error).toMatch(/line 2, column at: .*--store t\.at=ms/);
  expect((await run('--store t.at=ms')).error).toMatch(/line 2, column made: .*--for/);
  expect((await run('--store t.when=ms')).error).toMatch(/^USAGE: --store t\.when names neither/);
  const text = "x'00ff',1782907200000,'2026-07-01T12:00:00.000+00:00'\n";
  expect(await run('--store t.at=ms --for prisma')).toEqual({ text, error: '' });
  expect(notes).toEqual([`${path}: 1 value of column at cut to whole milliseconds`]);
});

test('a file that two separators fit is refused, and --csv means commas', async () => {
  writeFileSync(path, '/,text/html;charset=utf-8\n/a.css,text/css;charset=utf-8\n');
  const run = (before: string, options: string): Promise<Printed> =>
    world.run(`i${++databases}`, `${before}\n.import ${options} "${path}" t\nselect * from t;`);
  const table = 'create table t(path text, type text);';
  for (const before of [table, ''])
    expect((await run(before, '--skip 0')).error).toContain('the separator may be "," or ";"');
  const text = '/|text/html;charset=utf-8\n/a.css|text/css;charset=utf-8\n';
  expect(await run(table, '--skip 0 --csv')).toEqual({ text, error: '' });
});

test.each(['Prices', 'Prices, May'])('the title %j does not name a new table', async (title) => {
  const content = `${title}\nid;name;price\n1;a;2\n`;
  expect((await load(content, '', '')).error).toMatch(/is a title above the header.*--skip 1/);
  expect((await load(content, '--skip 1', '')).text).toBe('1|a|2\n1\n');
});

test('a table with generated columns can be loaded from its own export', async () => {
  const table =
    "(id integer primary key, n int, double int as (n * 2) stored, label text as ('no ' || id), note text)";
  const insert = "insert into a(n, note) values (4, 'x'), (5, 'y');";
  for (const headers of ['on', 'off']) {
    const written = `.mode csv\n.headers ${headers}\n.once "${path}"\nselect * from a;`;
    const script = `create table a${table}; create table b${table}; ${insert}\n${written}\n.import ${headers === 'on' ? '' : '--skip 0'} "${path}" b\n.mode list\n.headers off\nselect * from b;`;
    const wanted = { text: '1|4|8|no 1|x\n2|5|10|no 2|y\n', error: '' };
    expect(await world.run(`i${++databases}`, script)).toEqual(wanted);
    // Other programs leave out generated columns.
    writeFileSync(path, '3,6,z\n');
    const more = `.import --skip 0 "${path}" b\n.mode list\nselect * from b where id = 3;`;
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
  const script = `create table t(a text, b);\n.import --skip 0 "${path}" t\n.mode csv\nselect * from t;`;
  const text = `a,b\nlamp${sign} blue,5\nchair${sign} red,7\n`;
  expect(await world.run(`i${++databases}`, script)).toEqual({ text, error: '' });
});

test('--skip 0 reads a row with the names of the columns as data', async () => {
  writeFileSync(path, 'a,b\nb,a\n');
  const script = `create table t(a, b);\n.import --skip 0 "${path}" t\nselect * from t;`;
  expect(await world.run(`i${++databases}`, script)).toEqual({ text: 'a|b\nb|a\n', error: '' });
});

test("in a one-column file, a later row that equals the column's name is not taken for a header", async () => {
  writeFileSync(path, 'apple\nword\nzebra\n');
  const script = `create table t(word);\n.import --skip 0 "${path}" t\nselect * from t;`;
  const refused = await world.run(`i${++databases}`, script.replace('--skip 0', ''));
  expect(refused.error).toContain('line 1 is not a header');
  const wanted = { text: 'apple\nword\nzebra\n', error: '' };
  expect(await world.run(`i${++databases}`, script)).toEqual(wanted);
});

test('the only row of a file may lack its line break', async () => {
  writeFileSync(path, '1;x');
  const script = `create table t(a, b);\n.import --skip 0 "${path}" t\nselect * from t;`;
  expect(await world.run(`i${++databases}`, script)).toEqual({ text: '1|x\n', error: '' });
});

test('a column of blobs can be loaded from its own export', async () => {
  const script = `create table t(a blob); insert into t values(x'00ff'), (x'');
.mode csv\n.once "${path}"\nselect * from t;
delete from t;\n.import "${path}" t\n.mode list\nselect quote(a) from t;`;
  const wanted = { text: "X'00FF'\nX''\n", error: '' };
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

test('a point that may separate thousands is refused in an integer column', async () => {
  const table = 'create table item(id integer primary key, name text, price integer);';
  const content = 'id;name;price\n1;a;1.000\n2;b;7.0\n';
  expect((await load(content, '', table)).error).toMatch(/line 2, column price: .*--decimal-comma/);
  expect((await load(content, '--store item.price=real', table)).text).toBe('1|a|1\n2|b|7\n0\n');
  const meant = await load('id;name;price\n1;a;1.234\n2;b;7\n', '--decimal-comma', table);
  expect(meant.text).toBe('1|a|1234\n2|b|7\n0\n');
});

test.each<[string, string]>([
  ['integer', '1.5'],
  ['boolean', '-1'],
  ['boolean', 'unknown'],
  ['NUM', '2024-01-02'],
  ['real', '2024-01-02 03:04:05'],
])('the first --store that is advised for %s keeps the value %s', async (type, cell) => {
  const table = `create table item(id integer primary key, name ${type}, price real);`;
  const content = `id,name\n1,${cell}\n`;
  const [advice] = /--store item\.name=\w+/.exec((await load(content, '', table)).error) ?? [];
  expect(await load(content, advice, table)).toEqual({ text: `1|${cell}|\n0\n`, error: '' });
});

test('--skip 0 does not lose the first row as the header of a new table', async () => {
  expect((await load('1,a,2\n', '--skip 0', '')).error).toContain('Create the table first');
  expect((await load('1,a,2\n', '--skip 0')).text).toBe('1|a|2.0\n0\n');
});

test('missing cells become NULL and are reported', async () => {
  expect(await load('id,name,price\n1,a\n2\n')).toEqual({ text: '1|a|\n2||\n0\n', error: '' });
  expect(notes).toEqual([`${path}: stored NULL for the missing cells at the end of 2 rows`]);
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
  ['YEAR', '2024', '2024'],
  ['STRING TEXT', '007', '007'],
])(
  'a column of the type %s has the text %s unchanged, or refuses it',
  async (type, text, stored) => {
    writeFileSync(path, `a\n${text}\n`);
    const script = `create table t(a ${type});\n.import "${path}" t\nselect a from t;`;
    const found = await world.run(`i${++databases}`, script);
    expect(found.text).toBe(stored && `${stored}\n`);
    expect(/line 2, column a: .* would become the number .* TEXT/.test(found.error)).toBe(
      stored === '',
    );
  },
);

test('a separator at the end of some rows, which may be part of a value, is reported', async () => {
  const text = 'name\nHello,\nWorld\n"Good, bye,"\n';
  writeFileSync(path, text);
  const script = `.import "${path}" t\nselect * from t;`;
  const wanted = { text: 'Hello\nWorld\nGood, bye,\n', error: '' };
  expect(await world.run(`i${++databases}`, script)).toEqual(wanted);
  expect(notes).toEqual([
    `${path}: ignored an extra separator at the end of 1 row (first in line 2). If it is part of a value, enclose that value in quotes`,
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
  expect(titled.error).toMatch(/line 1 has 1 cell, but later lines have 3\. .*--skip 1/);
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
  ['""', "must start with '['"],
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
  ['a word as id', 'x,n,1,1,1,c', 'line 702, column id: "x" is not a number'],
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
  ['ON CONFLICT ROLLBACK', '9999,n,1,1,1,c699', 'line 702: UNIQUE constraint failed: item.code'],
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

test("rows follow the table's ON CONFLICT, and those of its triggers", async () => {
  const table = `create table item(id integer primary key on conflict replace, name unique on conflict ignore, price);
create table seen(n unique);
create trigger noting after insert on item begin insert or ignore into seen values (1); end;`;
  const { text } = await load('id,name\n1,a\n2,a\n1,b\n3,c\n', '', table);
  expect(text).toBe('1|b|\n3|c|\n0\n');
});

test('no row is stored after a trigger has rolled the transaction back', async () => {
  const table = `${TABLE} create trigger guard before insert on item when new.id = 2
begin select raise(rollback, 'not this one'); end;`;
  const { error } = await load('id\n1\n2\n3\n', '', table);
  expect(error).toContain('line 2 to 4: not this one; nothing was imported');
  expect((await world.run(`i${databases}`, 'select count(*) from item')).text).toBe('0\n');
});
