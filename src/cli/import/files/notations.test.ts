/* What a file does not say by itself: the format of its times, and what its backslashes and empty cells mean. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { printedNotes } from '../../../../test/support/cli/printed-notes.ts';
import {
  type Printed,
  type ShellWorld,
  startShellWorld,
} from '../../../../test/support/cli/shell-world.ts';
import { directoryForFile } from '../../../../test/support/temporary-directory.ts';

const path = join(directoryForFile('import-notations'), 'rows.txt');
let world: ShellWorld;
const notes = printedNotes();
let tables = 0;

beforeAll(async () => {
  world = await startShellWorld();
});

afterAll(() => world.close());

/** Imports into a new table that has the rows `stored`, and shows the first of the others. */
function load(
  content: string | Uint8Array,
  columns: string,
  options = '',
  stored: readonly string[] = [],
): Promise<Printed> {
  writeFileSync(path, content);
  const table = `t${++tables}`;
  const script = `CREATE TABLE ${table}(${columns});
${stored.map((row) => `INSERT INTO ${table} VALUES (${row});`).join('')}
.import ${options} "${path}" ${table}
SELECT * FROM ${table} LIMIT 4 OFFSET ${stored.length};`;
  return world.run('app', script, 'quote');
}

const rows = (...lines: string[]): Printed => ({ text: `${lines.join('\n')}\n`, error: '' });

describe('times', () => {
  const COLUMNS = 'a DATETIME DEFAULT CURRENT_TIMESTAMP, b DATETIME';
  const FILE = 'a,b\n2026-07-01 12:00:00,\n';

  test('are refused in an empty table, with options that each resolve it', async () => {
    const { error } = await load(FILE, COLUMNS);
    expect(error).toMatch(/line 2, column a: .*--for.*DATETIME=iso.*--time-zone.*DATETIME=text/);
    for (const [options, stored] of [
      ['--for typeorm --time-zone UTC', "'2026-07-01 12:00:00.000'"],
      ['--store DATETIME=seconds --time-zone UTC', '1782907200'],
      ['--store DATETIME=text', "'2026-07-01 12:00:00'"],
    ])
      expect(await load(FILE, COLUMNS, options)).toEqual(rows(`${stored},NULL`));
  });

  test('of a type with a precision are kept with the option that the error names', async () => {
    const columns = 'a TIMESTAMP(3), b TEXT';
    const option = /pass (--store .*);/.exec((await load(FILE, columns)).error)?.[1];
    expect(await load(FILE, columns, option)).toEqual(rows("'2026-07-01 12:00:00',''"));
  });

  test('follow the first rows of the table, even if an index begins with NULLs', async () => {
    const stored = [`'2020-01-02 03:04:05', 1)${', (NULL, 2)'.repeat(1000)}, (NULL, 3`];
    expect((await load(FILE, 'a DATETIME UNIQUE, b TEXT', '', stored)).error).toBe('');
  });

  test.each([
    ['DATETIME', ["'2020-01-02 03:04:05'", 'NULL', "''"], "'2026-07-01 12:00:00'", true],
    ['DATETIME', ['1577934245000'], '1782907200000', true],
    ['DATETIME', ['1577934245000'], '1782907200', false],
    ['DATETIME', ["'2020-01-02T03:04:05.000Z'"], "'2026-07-01 12:00:00'", false],
    ['DATETIME', ["'2020-01-02 03:04:05+00:00'"], "'2026-07-01 12:00:00+02:00'", false],
    ['DATETIME', ["'2020-01-02 03:04:05'", '1577934245000'], "'2026-07-01 12:00:00'", false],
    ['DATE', [], "'2026-07-01'", true],
    ['DATE', ['1577923200000'], "'2026-07-01'", false],
  ])('in a %s column with %j, %s is accepted: %s', async (type, stored, value, isAccepted) => {
    const printed = await load(`a\n${value.replaceAll("'", '')}\n`, `a ${type}`, '', stored);
    if (isAccepted) expect(printed).toEqual(rows(value));
    else expect(printed.error).toContain('differs in format');
  });
});

describe('backslashes', () => {
  const COLUMNS = 'a TEXT, b TEXT';
  const PLAIN_ROWS = 'x\ty\n'.repeat(30);

  test.each(['', '--null \\N'])('that may be escapes are refused with %j', async (options) => {
    const { error } = await load(`a\tb\n${PLAIN_ROWS}x\tone\\ntwo\n`, COLUMNS, options);
    expect(error).toMatch(/line 32, column 2: \\n may be .*--escapes.*--no-escapes/);
    expect((await load('a\tb\nx\t\\N\n', COLUMNS, options)).error === '').toBe(options !== '');
    expect((await load('a\nx\\\\y\n', 'a TEXT', options)).error).toContain('--escapes');
  });

  test('are not stored undecoded in a file with another separator', async () => {
    const piped = 'a|b\nx|one\\ttwo\n';
    expect((await load(piped, COLUMNS)).error).toContain("--escapes --separator '|'");
    expect(await load(piped, COLUMNS, '--escapes --separator |')).toEqual(rows("'x','one\ttwo'"));
    const withNull = 'a,b\nx,\\N\n';
    expect((await load(withNull, COLUMNS)).error).toContain("--null '\\N'");
    expect(await load(withNull, COLUMNS, '--null \\N')).toEqual(rows("'x',NULL"));
    expect(await load('a,b\nx,C:\\temp\n', COLUMNS)).toEqual(rows("'x','C:\\temp'"));
  });

  test('are decoded with --escapes, and kept with --no-escapes', async () => {
    const file = 'a\tb\n"q"\t\\N\n\t\n\\\\N\t\\\\n\\t\n';
    const decoded = rows(`'"q"',NULL`, "'',''", "'\\N','\\n\t'");
    expect(await load(file, COLUMNS, '--escapes')).toEqual(decoded);
    const kept = await load('a\tb\nx\tC:\\temp\n', COLUMNS, '--no-escapes');
    expect(kept).toEqual(rows("'x','C:\\temp'"));
    const { error } = await load('a\tb\nx\tC:\\Users\n', COLUMNS, '--escapes');
    expect(error).toMatch(/line 2, column 2: \\U is not an escape sequence/);
  });

  test('are refused in a data file of pg_dump, which ends with \\.', async () => {
    const { error } = await load('x\t\\N\n\\.\n\n\n', COLUMNS, '--skip 0');
    expect(error).toContain('line 1, column 2: \\N may be an escape sequence');
  });

  test.each(['', '--null \\N'])('tell NULL from strings with --escapes %s', async (option) => {
    const printed = await load('a\tb\tc\n\t\\N\t\\\\N\n', 'a, b, c', `--escapes ${option}`);
    expect(printed).toEqual(rows("'',NULL,'\\N'"));
  });

  test('are data between commas, and in a file that has one that is no escape', async () => {
    expect(await load('a,b\nx,C:\\temp\n', COLUMNS)).toEqual(rows("'x','C:\\temp'"));
    const paths = 'x\tC:\\temp\ny\tC:\\New\n';
    expect(await load(`a\tb\n${paths}`, COLUMNS)).toEqual(rows("'x','C:\\temp'", "'y','C:\\New'"));
    const late = await load(`a\tb\n${PLAIN_ROWS}z\tC:\\Users\n${paths}`, COLUMNS);
    expect(late.error).toBe('');
  });
});

describe('empty cells', () => {
  const COLUMNS = 'a TEXT, b TEXT';
  /** More than is read at once. */
  const FILLING = `${'x'.repeat(1000)},y\n`.repeat(300);

  test.each(['\n', '\r\n'])('are NULL in a file that also has "", with %j', async (end) => {
    const file = ['a,b', 'x,', ',', '"",y'].join(end);
    expect(await load(file, COLUMNS)).toEqual(rows("'x',NULL", 'NULL,NULL', "'','y'"));
    expect(notes).toEqual([expect.stringContaining('read empty cells as NULL')]);
  });

  test.each(['', '--batch 100'])('are NULL if "" comes last, with %j', async (options) => {
    const file = gzipSync(`a,b\nx,\n,\n1,2\n3,4\n${FILLING}y,""`);
    const wanted = rows("'x',NULL", 'NULL,NULL', "'1','2'", "'3','4'");
    expect(await load(file, COLUMNS, options)).toEqual(wanted);
  });

  test('that NOT NULL refuses are kept with the option that the error names', async () => {
    const [file, columns] = ['a,b\nx,\n"",y\n', 'a TEXT, b TEXT NOT NULL'];
    const { error } = await load(file, columns);
    expect(error).toMatch(/line 2: NOT NULL .* Empty cells were read as NULL.* --null NULL/);
    expect(await load(file, columns, '--null NULL')).toEqual(rows("'x',''", "'','y'"));
  });

  test.each([
    ['every cell is quoted', '"a","b"\n"x",""\n\n', '', ["'x',''"]],
    ['"" is within a cell', 'a,b\n"1,"",2",\n,\n', '', [`'1,",2',''`]],
    ['--null names something else', 'a,b\n"",\n', '--null NULL', ["'',''"]],
  ])('are not NULL if %s', async (_name, file, options, wanted) => {
    expect(await load(file, COLUMNS, options)).toEqual(rows(...wanted));
    expect(notes.join()).not.toContain('read empty cells as NULL');
  });
});
