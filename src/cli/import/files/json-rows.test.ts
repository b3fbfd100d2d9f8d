import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  type Printed,
  type ShellWorld,
  startShellWorld,
} from '../../../../test/support/cli/shell-world.ts';
import { directoryForFile } from '../../../../test/support/temporary-directory.ts';

const path = join(directoryForFile('import-json'), 'rows.txt');
let world: ShellWorld;
let databases = 0;

beforeAll(async () => {
  world = await startShellWorld();
});

afterAll(() => world.close());

function load(content: string, columns?: string, options = ''): Promise<Printed> {
  writeFileSync(path, content);
  const table = columns === undefined ? '' : `CREATE TABLE t(${columns});`;
  const script = `${table}\n.import ${options} "${path}" t\nSELECT * FROM t;`;
  return world.run(`j${++databases}`, script, 'quote');
}

test('numbers keep all their digits, also within a nested value', async () => {
  const big = '9007199254740993';
  const line = `{"n": ${big}, "s": 1.10, "doc": {"id": [${big}, "a b"]}, "ok": true}`;
  const text = `${big},'1.10','{"id":[${big},"a b"]}',1\n`;
  expect(await load(line, 'n INTEGER, s TEXT, doc TEXT, ok BOOLEAN')).toEqual({ text, error: '' });
});

test('keys match as a header does, and a missing one leaves the default', async () => {
  const lines = '{"firstName": "Ann", "role": null}\n\n{"firstName": ""}\n{}\n';
  const text = "'Ann',NULL\n'','user'\nNULL,'user'\n";
  const columns = "first_name TEXT, role TEXT DEFAULT 'user'";
  expect(await load(lines, columns)).toEqual({ text, error: '' });
});

test('a new table has a column for each key, and keeps the types of the values', async () => {
  const array = '[{"a": "007", "b": 1.5},\n{"a": 7, "c": [1], "b": false}]';
  expect(await load(array)).toEqual({ text: "'007',1.5,NULL\n7,0,'[1]'\n", error: '' });
});

test('a column without a type keeps floats, integers and strings apart', async () => {
  const values = [
    '5.0',
    '5',
    '1E2',
    '-0.0',
    '0.10000000000000000555',
    'NaN',
    '-Infinity',
    `"X'FF'"`,
  ];
  const { text } = await load(values.map((value) => `{"a": ${value}}\n`).join(''));
  expect(text).toBe("5.0\n5\n100.0\n0.0\n0.1\nNULL\n-9e999\n'X''FF'''\n");
  const typed = await load(`{"a": 5.0, "b": 5, "c": "X'FF'"}`, 'a INTEGER, b REAL, c BLOB');
  expect(typed.text).toBe("5,5.0,x'ff'\n");
});

test('a late key gets a column of its own in a new table', async () => {
  const lines = `${'{"type": 1}\n'.repeat(1_500)}{"_type": 2}\n`;
  expect((await load(lines)).text.endsWith('1,NULL\nNULL,2\n')).toBe(true);
});

test('keys that differ in case must first appear in the order of their columns', async () => {
  const { text } = await load('{"e": 1}\n{"E": 2, "e": 3}', 'e, E_2');
  expect(text).toBe('1,NULL\n3,2\n');
  const { error } = await load('{"E": 1}\n{"E": 2, "e": 3}', 'e, E_2');
  expect(error).toContain('"E" needs a column of its own, beside that of the key "e"');
});

test.each([
  ['{"m": 1}', 'line 2: the JSON key "m" cannot be matched'],
  ['{"n": 1, "N": 2}', 'line 2: the JSON key "N" needs a column of its own'],
  ['{"_n": 2}', 'line 2: the JSON key "_n" needs a column of its own, beside that of the key "n"'],
  ['{"n": "x"}', 'line 2, column n: "x" is not a number'],
  ['{"n": 92233720368547758070}', 'line 2, column n: "92233720368547758070" does not fit'],
  ['{"n": 1}', 'line 2: UNIQUE constraint failed'],
])('%s is refused with its line', async (line, message) => {
  expect((await load(`{"n": 1}\n${line}\n`, 'n INTEGER UNIQUE')).error).toContain(message);
  expect((await world.run(`j${databases}`, 'SELECT count(*) FROM t')).text).toBe('0\n');
});

test('with the options of CSV, each line is one string', async () => {
  const { text } = await load('{"a":1,"b":2}\n', 'doc TEXT', '--skip 0 --separator \\t');
  expect(text).toBe('\'{"a":1,"b":2}\'\n');
});
