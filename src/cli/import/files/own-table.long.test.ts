/* A table accepts the file that created it. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { type ShellWorld, startShellWorld } from '../../../../test/support/cli/shell-world.ts';
import { IS_FULL_RUN } from '../../../../test/support/full-run.ts';
import { runsOr } from '../../../../test/support/seeds.ts';
import { directoryForFile } from '../../../../test/support/temporary-directory.ts';
import { sqlValue } from '../../../common/sql/index.ts';

const path = join(directoryForFile('import-own-table'), 'rows.txt');
const RUNS = { numRuns: runsOr(IS_FULL_RUN ? 60 : 15) };
let world: ShellWorld;

beforeAll(async () => {
  world = await startShellWorld();
  vi.spyOn(console, 'error').mockImplementation(() => undefined);
});

afterAll(async () => {
  vi.restoreAllMocks();
  await world.close();
});

/** Few enough that they repeat, and meet the names that the import makes up. */
const NAMES = [
  '',
  ' ',
  'a',
  'A',
  'a ',
  '_a',
  'a_2',
  'A_2',
  'a2',
  'column1',
  'Column2',
  'É',
  'é',
  '%',
  'b "c"',
];
const names = fc.array(fc.constantFrom(...NAMES), { minLength: 1, maxLength: 6 });

/** Imports a file twice, and returns the last rows of each import. */
async function importedTwice(content: string, rows: number): Promise<[string, string]> {
  writeFileSync(path, content);
  const last = `SELECT * FROM t LIMIT -1 OFFSET (SELECT count(*) - ${rows} FROM t);`;
  const once = `.import "${path}" t\n${last}\n`;
  const script = `BEGIN; SELECT 1 WHERE 0;\n${once}SELECT 'again';\n${once}ROLLBACK;`;
  const { text, error } = await world.run('app', script, 'quote');
  expect(error).toBe('');
  const [first, second] = text.split("'again'\n");
  return [first, second];
}

test('CSV, with empty and repeated names', async () => {
  const check = async (header: string[], separator: string): Promise<void> => {
    const cells = header.map((_name, i) => `v${i}`);
    const quoted = header.map((name) => `"${name.replaceAll('"', '""')}"`);
    const file = `${quoted.join(separator)}\n${cells.join(separator)}\n`;
    const wanted = `${cells.map(sqlValue)}\n`;
    expect(await importedTwice(file, 1)).toEqual([wanted, wanted]);
  };
  // One name followed by empty ones is taken for a title.
  const headers = names.filter((all) => all.length === 1 || all.slice(1).join('').trim() !== '');
  await fc.assert(fc.asyncProperty(headers, fc.constantFrom(',', ';', '\t'), check), RUNS);
});

const doubles = fc.oneof(fc.double({ noNaN: true, noDefaultInfinity: true }), fc.integer());
/** As JavaScript, Python, Java, C's %.17g and sqlite3 print a float. */
const floats = doubles.chain((value) =>
  fc.constantFrom(
    value.toExponential(),
    sqlValue(value),
    value.toExponential().replace('e+', 'e').toUpperCase(),
    value.toExponential(16),
    value.toPrecision(20).replace(/^-?\d+$/, '$&.0'),
  ),
);
const values = fc.oneof(
  floats,
  doubles.filter((value) => Math.abs(value) >= 2 ** 64).map(String),
  fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n).map(String),
  fc.constantFrom('true', '9e999', '"007"', '"5.0"', `"X'FF'"`, '[1.0]'),
);
const objects = names.chain((keys) =>
  fc.tuple(...keys.map((key) => fc.tuple(fc.constant(key), values))),
);

test("JSON, with empty, repeated and late keys, and the values of SQLite's JSON functions", async () => {
  const check = async (rows: [string, string][][], isLate: boolean): Promise<void> => {
    const lines = rows.map(
      (row) => `{${row.map(([key, json]) => `${JSON.stringify(key)}:${json}`)}}`,
    );
    const early = isLate ? '{"a":1}\n'.repeat(1_001) : '';
    const [first, second] = await importedTwice(early + lines.join('\n'), rows.length);
    expect(second).toBe(first);
    const parsed = rows.map(
      (row) => `SELECT ${row.map(([, json]) => `${sqlValue(json)} ->> '$'`)};`,
    );
    const { text } = await world.run('app', parsed.join('\n'), 'quote');
    const valuesIn = (printed: string): string[][] =>
      printed.split('\n').map((line) =>
        line
          .split(',')
          .filter((value) => value !== 'NULL')
          .sort(),
      );
    expect(valuesIn(first)).toEqual(valuesIn(text));
  };
  const files = fc.array(objects, { minLength: 1, maxLength: 4 });
  await fc.assert(fc.asyncProperty(files, fc.boolean(), check), RUNS);
});
