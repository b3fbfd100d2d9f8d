/* What --omit, --on-conflict and --date-format do, and which lines and separators a file is taken to have. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { printedNotes } from '../../../../test/support/cli/printed-notes.ts';
import {
  type Printed,
  type ShellWorld,
  startShellWorld,
} from '../../../../test/support/cli/shell-world.ts';
import { directoryForFile } from '../../../../test/support/temporary-directory.ts';

const directory = directoryForFile('import-options');
let world: ShellWorld;
const notes = printedNotes();

beforeAll(async () => {
  world = await startShellWorld();
});

afterAll(() => world.close());

/** Runs `before`, imports into the table `t`, and shows the count and the rows. Nothing is committed. */
function load(content: string, before: string, options = '', name = 'rows.txt'): Promise<Printed> {
  const path = join(directory, name);
  writeFileSync(path, content);
  const script = `BEGIN; SELECT 1 WHERE 0; ${before}\n.import -v ${options} "${path}" t\nSELECT * FROM t; ROLLBACK;`;
  return world.run('app', script);
}

const printed = (...lines: string[]): Printed => ({ text: `${lines.join('\n')}\n`, error: '' });

describe('--omit', () => {
  const TABLE = "CREATE TABLE t(city TEXT, secret_word TEXT DEFAULT 'none');";
  const CSV = ',City,Secret word\n0,York,x\n';
  const JSON_LINES = '{"City": "York", "Secret word": "x", "": 0}\n';

  test.each([CSV, JSON_LINES])('takes the name in the file or in the table: %j', async (file) => {
    for (const name of ['"Secret word"', 'secret_word', 't.secret_word']) {
      const options = `--omit column1 --omit ${name}`;
      expect(await load(file, TABLE, options)).toEqual(printed('1 rows', 'York|none'));
    }
    const options = '--omit column1 --omit "Secret word"';
    expect(await load(file, '', options)).toEqual(printed('1 rows', 'York'));
  });

  test.each([CSV, JSON_LINES])(
    'is named by the refusal, and must be spelt right: %j',
    async (file) => {
      expect((await load(file, TABLE)).error).toContain('--omit');
      for (const table of [TABLE, '']) {
        const { error } = await load(file, table, '--omit column1 --omit secret');
        expect(error).toContain('--omit secret names no column');
      }
    },
  );

  test('tells similar and repeated names apart', async () => {
    const keys = '{"_type": 1, "type": 2}';
    expect(await load(keys, 'CREATE TABLE t(type);', '--omit _type')).toEqual(
      printed('1 rows', '2'),
    );
    const header = 'a,a,b\n1,2,3\n';
    expect(await load(header, '', '--omit a_2')).toEqual(printed('1 rows', '1|3'));
    expect(await load(header, '', '--omit a')).toEqual(printed('1 rows', '3'));
  });

  test.each(['_id,id\n1,7\n', '{"_id": 1, "id": 7}'])(
    'is advised for the name that only resembles a column: %j',
    async (file) => {
      const table = 'CREATE TABLE t(id INTEGER);';
      expect((await load(file, table)).error).toMatch(/because "_id" cannot|--omit _id\./);
      expect(await load(file, table, '--omit _id')).toEqual(printed('1 rows', '7'));
    },
  );

  test('is refused without a header', async () => {
    const { error } = await load('York,x\n', TABLE, '--skip 0 --omit city');
    expect(error).toContain('--omit needs a header');
  });
});

describe('--on-conflict', () => {
  const TABLE = `CREATE TABLE t(id INTEGER PRIMARY KEY, mail TEXT UNIQUE, n INTEGER CHECK (n > 0), kept DEFAULT 'new');
    INSERT INTO t VALUES (1, 'a', 1, 'old'), (2, 'b', 1, 'old');`;
  const FILE = 'id,mail,n\n1,z,5\n,b,6\n3,c,7\n3,c,8\n';

  test('skip keeps the first row with each key, and counts the others', async () => {
    const wanted = printed('1 rows', '1|a|1|old', '2|b|1|old', '3|c|7|new');
    expect(await load(FILE, TABLE, '--on-conflict skip')).toEqual(wanted);
    expect(notes).toEqual([expect.stringContaining('skipped 3 rows because of --on-conflict')]);
  });

  test('update keeps the primary key and the other columns', async () => {
    const wanted = printed('4 rows', '1|z|5|old', '2|b|6|old', '3|c|8|new');
    expect(await load(FILE, TABLE, '--on-conflict update')).toEqual(wanted);
  });

  test.each(['skip', 'update'])('%s hides no other constraint', async (action) => {
    const { error } = await load('id,n\n3,1\n4,0\n', TABLE, `--on-conflict ${action}`);
    expect(error).toContain('line 3: CHECK constraint failed');
  });

  test('needs a key that the file has', async () => {
    for (const table of ['', TABLE])
      expect((await load('n\n1\n', table, '--on-conflict skip')).error).toContain('has none on');
    const indexed = 'CREATE TABLE t(s TEXT); CREATE UNIQUE INDEX u ON t(lower(s));';
    expect(await load('s\na\nA\n', indexed, '--on-conflict skip')).toEqual(printed('1 rows', 'a'));
  });

  test('needs a whole key, also in JSON', async () => {
    const pair = (shop: string) => `CREATE TABLE t(shop ${shop}, sku, UNIQUE (shop, sku));`;
    const refused = [
      ['{"n": 1}', TABLE, ''],
      ['{"id": 1, "n": 1}', TABLE, '--omit id'],
      ['sku\nx\n', pair('TEXT'), ''],
    ];
    for (const [file, table, omit] of refused)
      expect((await load(file, table, `--on-conflict skip ${omit}`)).error).toContain(
        'has none on',
      );
    const withDefault = await load('sku\nx\nx\n', pair("DEFAULT 'a'"), '--on-conflict skip');
    expect(withDefault).toEqual(printed('1 rows', 'a|x'));
    const someNew = await load('{"n": 4}\n{"id": 1, "n": 5}', TABLE, '--on-conflict update');
    expect(someNew).toEqual(printed('2 rows', '1|a|5|old', '2|b|1|old', '3||4|new'));
  });

  test('without it, the count leaves out what the table ignores, but not the rows of a view', async () => {
    const ignoring = 'CREATE TABLE t(n UNIQUE ON CONFLICT IGNORE);';
    expect(await load('n\n1\n1\n2\n', ignoring)).toEqual(printed('2 rows', '1', '2'));
    expect(notes).toEqual([expect.stringContaining("skipped 1 row because of the table's")]);
    const view = `CREATE TABLE u(n TEXT); CREATE VIEW t AS SELECT n FROM u;
      CREATE TRIGGER adding INSTEAD OF INSERT ON t BEGIN INSERT INTO u VALUES (new.n); END;`;
    expect(await load('n\n1\n2\n', view)).toEqual(printed('2 rows', '1', '2'));
  });
});

describe('--date-format', () => {
  const DAYS = 'CREATE TABLE t(day DATE);';

  test.each(['6/28/2019', '28.06.2019', '2019/6/28', '28-Jun-19', '"June 28, 2019"'])(
    'is named by the refusal of %s, and then reads it',
    async (cell) => {
      const { error } = await load(`day\n${cell}\n`, DAYS);
      const [option] = /--date-format (?:'[^']+'|\S+[^\s.])/.exec(error) ?? [];
      expect(await load(`day\n${cell}\n`, DAYS, option)).toEqual(printed('1 rows', '2019-06-28'));
    },
  );

  test('is not guessed', async () => {
    const { error } = await load('day\n7/1/2026\n', DAYS);
    expect(error).toContain('--date-format M/D/YYYY or --date-format D/M/YYYY');
  });

  test('reads a time after the day, and leaves other columns alone', async () => {
    const table = 'CREATE TABLE t(at DATETIME, note TEXT);';
    const file = 'at,note\n1/2/2019 12:05 AM,1/2/2019\n1/2/2019 2:30:15 pm,\n2019-01-02 03:00,\n';
    const options = '--date-format D/M/YYYY --store DATETIME=iso --time-zone Europe/Berlin';
    const times = ['2019-01-31T23:05:00.000Z|1/2/2019', '2019-02-01T13:30:15.000Z|'];
    const wanted = printed('3 rows', ...times, '2019-01-02T02:00:00.000Z|');
    expect(await load(file, table, options)).toEqual(wanted);
  });

  test('takes no day of digits for a count of seconds', async () => {
    const table = 'CREATE TABLE t(day INTEGER);';
    const options = '--date-format YYYYMMDD --store t.day=seconds --time-zone UTC';
    for (const file of ['day\n20190628\n', '{"day": 20190628}', '{"day": "20190628"}'])
      expect(await load(file, table, options)).toEqual(printed('1 rows', '1561680000'));
    for (const file of ['day\n2019628\n', 'day\n20190628143000\n', '{"day": 2019628}'])
      expect((await load(file, table, options)).error).toContain('in the format YYYYMMDD');
  });

  test.each([
    ['28/6/2019', DAYS, 'M/D/YYYY', 'is not a day or time in the format M/D/YYYY'],
    ['2/30/2019', DAYS, 'M/D/YYYY', 'is not a day or time'],
    ['2019111', DAYS, 'YYYYMMDD', 'is not a day'],
    ['6/28/19', DAYS, 'M/D/YY', 'name its century'],
    ['6/28/2019', '', 'M/D/YYYY', 't has none'],
  ])('refuses %s in %j as %s', async (cell, table, format, message) => {
    const { error } = await load(`day\n${cell}\n`, table, `--date-format ${format}`);
    expect(error).toContain(message);
  });
});

test.each([
  ['total\n5\n', 'Total, total_2024', '5|'],
  ['phone,phone_2\n1,2\n', 'Phone, phone_2', '1|2'],
])(
  'a name finds its column in any case, beside one with a number: %j',
  async (file, columns, row) => {
    expect(await load(file, `CREATE TABLE t(${columns});`)).toEqual(printed('1 rows', row));
  },
);

test('rows above a sorted header are refused, and --skip says that they are a title', async () => {
  const table = 'CREATE TABLE t(name, mail, note);';
  const file = 'ada,a@example.com,\nname,mail,note\nzoe,z@example.com,x\n';
  expect((await load(file, table)).error).toMatch(/line 1 is above the header in line 2.*--skip 1/);
  expect(await load(file, table, '--skip 1')).toEqual(printed('1 rows', 'zoe|z@example.com|x'));
});

test.each([
  ['town\tarea, km2\nYork\t272\n', 'York|272'],
  ['town,area\nYork\n', 'York|'],
  ['town,area\nYork,272\n', 'York|272'],
])('a .tsv file has tabs, unless it has none: %j', async (file, row) => {
  expect(await load(file, '', '', 'rows.tsv')).toEqual(printed('1 rows', row));
});
