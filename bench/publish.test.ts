import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import {
  callsTable,
  concurrentTable,
  headline,
  headlineWithOrm,
  PUBLICATIONS,
  publish,
  standardTable,
  withBlock,
} from './publish.ts';
import type { Collected } from './save.ts';
import {
  CALL_ROWS,
  CONCURRENT,
  CONCURRENT_ROWS,
  ORM_ROWS,
  PIPELINED,
} from './table/postgres-rows.ts';
import { buildsTable } from './table/report.ts';
import { STANDARD_ROWS } from './table/standard-rows.ts';

const NAMES = [
  'quorate',
  'quorate, follower',
  'PostgreSQL',
  PIPELINED,
  CONCURRENT,
  'better-sqlite3',
  'old',
  'old, concurrent',
];

/** Returns a run with the rates of these contestants in the first rows. */
function runOf(rates: number[][], absent: string[] = [], rows = CALL_ROWS): Collected {
  const rest = { seconds: 1, p50: 1, p90: 1, p99: 1, p999: 1, max: 1, busy: 0, failures: 0 };
  const use = { cpuSeconds: 1, writtenBytes: 0, deviceWrites: 0, deviceBytes: 0, logBytes: 0 };
  const outcomes = rows.slice(0, rates.length).map((row, i) => ({
    row,
    absent,
    results: NAMES.map((name, who) => ({
      name,
      runs: [{ figures: { operations: rates[i]?.[who] ?? 0, ...rest }, use }],
    })),
  }));
  return { builds: [], outcomes, findings: [], settings: [] };
}

test('the table of calls has mean times, and rates as multiples of the rate of PostgreSQL', () => {
  expect(callsTable(runOf([[20_000, 5_000, 10_000]]))).toContain(
    '| SELECT by key | 100 µs | 50 µs (2.0×) | 200 µs (0.50×) |',
  );
});

test('a ratio between 0.95 and 1.05 is shown as 1.0×', () => {
  const table = callsTable(
    runOf([
      [950, 1_050, 1_000],
      [940, 1_060, 1_000],
    ]),
  );
  expect(table.match(/\(.*?\)/g)).toEqual(['(1.0×)', '(1.0×)', '(0.94×)', '(1.1×)']);
});

test('transactions are shown in the default mode, pipelined and concurrent', () => {
  expect(concurrentTable(runOf([[135, 0, 821, 1_348, 985]], [], CONCURRENT_ROWS))).toContain(
    '| 16 transactions on three instances | 821 | 135 (0.16×) | 1,350 (1.6×) | 985 (1.2×) |',
  );
});

const standardRows = (...ids: string[]) => STANDARD_ROWS.filter(({ id }) => ids.includes(id));

test('the headline ends with the row in which Quorate is furthest behind, in both modes', () => {
  const rates = [
    [100, 0, 1_000, 1_500, 900],
    [150, 0, 1_000, 1_400],
    [200, 0, 1_000, 700, 1_200],
  ];
  const rows = standardRows('northwind-1', 'northwind-1-lease', 'tpcc-12');
  const table = headline(runOf(rates, [], rows), '');
  expect(table.trim().split('\n').slice(2)).toEqual([
    '| transactions of the TPC-C mix, 12 clients | 1,000 | 200 (0.20×) | 1,200 (1.2×) |',
    '| Northwind, one client (worst row) | 1,000 | 100 (0.10×) | 900 (0.90×) |',
  ]);
});

test('the headline does not repeat a typical row that is also the worst', () => {
  const table = headline(runOf([[200, 0, 1_000, 700, 1_200]], [], standardRows('tpcc-12')), '');
  expect(table.trim().split('\n').slice(2)).toEqual([
    '| transactions of the TPC-C mix, 12 clients (worst row) | 1,000 | 200 (0.20×) | 1,200 (1.2×) |',
  ]);
});

test('the headline claims a lead only if each round is faster than all those of PostgreSQL', () => {
  const rounds = [
    [1_100, 0, 900, 0, 1_300],
    [1_200, 0, 1_000, 0, 1_400],
    [1_300, 0, 1_150, 0, 1_500],
  ].map((rates) => runOf([rates], [], standardRows('tpcc-12')).outcomes[0]);
  const results = NAMES.map((name, who) => ({
    name,
    runs: rounds.flatMap((round) => round.results[who].runs),
  }));
  expect(headline({ ...runOf([]), outcomes: [{ ...rounds[0], results }] }, '')).toContain(
    '| 1,000 | 1,200 (within noise) | 1,400 (1.4×) |',
  );
});

test("the standard run and that of the ORMs each keep the other's rows of the README", () => {
  const readme = readFileSync('README.md', 'utf8');
  const rowsOf = (table: string): string[] => table.trim().split('\n').slice(2);
  const rates = [[200, 0, 1_000, 0, 700]];

  const afterOrms = rowsOf(headlineWithOrm(runOf(rates, [], ORM_ROWS), readme));
  expect(afterOrms.pop()).toMatch(/an order through Drizzle.* \| 1,000 \| 200 \(0.20×\) \| 700 /);
  expect(afterOrms.length).toBeGreaterThanOrEqual(4);

  const [, ormRow] = rowsOf(headline(runOf(rates, [], standardRows('tpcc-12')), readme));
  expect(readme).toContain([...afterOrms, ormRow, '\n<!-- end of figures -->'].join('\n'));
});

const BESIDE_A_RELEASE: Collected = {
  ...runOf([[100, 0, 400, 0, 600, 900, 80, 800]], [], standardRows('tpcc-12')),
  builds: [{ name: 'old', version: '0.5.0', module: '', directory: '' }],
};

test('a standard workload has a line for each mode, beside a release and native SQLite', () => {
  const [head, , ...lines] = standardTable(BESIDE_A_RELEASE).split('\n');
  expect(head).toContain('| PostgreSQL | Quorate | release 0.5.0 | native SQLite |');
  expect(lines).toEqual([
    '| TPC-C mix, 12 clients | 400 | 100 (0.25×) | 80 (0.20×) | 900 | 1 µs, 1 µs |',
    '| the same with `concurrent` | 400 | 600 (1.5×) | 800 (2.0×) | 900 | 1 µs, 1 µs |',
  ]);
});

test('two builds are compared mode by mode, the largest loss first', () => {
  expect(buildsTable(BESIDE_A_RELEASE.outcomes, 'quorate', 'old').split('\n').slice(2)).toEqual([
    '| tpcc-12, concurrent | 0.75 | 1 µs | 1 µs |',
    '| tpcc-12 | 1.25 | 1 µs | 1 µs |',
  ]);
});

test.each([...PUBLICATIONS])('a run of %s without PostgreSQL is not published', (_, part) => {
  const run = runOf([[1, 1, 1]], ['PostgreSQL: not run: not installed']);
  expect(() => publish(part, run)).toThrow('not installed');
});

const BLOCKS = [...PUBLICATIONS.values()]
  .flatMap(({ documents }) => Object.entries(documents))
  .flatMap(([file, blocks]) => Object.keys(blocks).map((name) => [file, name]));

test.each(BLOCKS)('%s has the block %s, which each run replaces', (file, name) => {
  const text = readFileSync(file, 'utf8');
  const replaced = withBlock(text, name, 'second run');
  expect(withBlock(withBlock(text, name, 'first run'), name, 'second run')).toBe(replaced);
  expect(replaced).toContain('second run');
});
