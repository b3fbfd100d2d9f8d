import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { callsTable, publish, verdict, withBlock } from './publish.ts';
import type { Collected } from './save.ts';
import { CALL_ROWS } from './table/rows.ts';

/** Returns a run with the rates of leader, follower and PostgreSQL in the first rows of calls. */
function runOf(rates: number[][], absent: string[] = []): Collected {
  const rest = { seconds: 1, p50: 1, p90: 1, p99: 1, p999: 1, max: 1, busy: 0, failures: 0 };
  const use = { cpuSeconds: 1, writtenBytes: 0, deviceWrites: 0, deviceBytes: 0, logBytes: 0 };
  const outcomes = CALL_ROWS.slice(0, rates.length).map((row, i) => ({
    row,
    absent,
    results: ['quorate', 'quorate, follower', 'PostgreSQL'].map((name, who) => ({
      name,
      runs: [{ figures: { operations: rates[i]?.[who] ?? 0, ...rest }, use }],
    })),
  }));
  return { outcomes, findings: [], settings: [] };
}

test('the table of calls has mean times, and rates as multiples of the rate of PostgreSQL', () => {
  expect(callsTable(runOf([[20_000, 5_000, 10_000]]))).toContain(
    '| SELECT by key | 100 µs | 50 µs (2.0×) | 200 µs (0.50×) |',
  );
});

test('the headline names every row that PostgreSQL wins, even narrowly or only against the follower', () => {
  const run = runOf([
    [1_100, 999, 1_000],
    [9_000, 9_000, 1_000],
    [600, 700, 1_000],
  ]);
  expect(verdict(run)).toBe(
    '**Quorate is slower than PostgreSQL** for a single SELECT by key (0.99× its rate) and a single INSERT (0.60× its rate).',
  );
  expect(verdict(runOf([[2, 2, 1]]))).toContain('at least as fast');
});

test('a run without PostgreSQL is not published', () => {
  expect(() => publish(runOf([[1, 1, 1]], ['PostgreSQL: not run: not installed']))).toThrow(
    'not installed',
  );
});

test.each([
  ['README.md', 'headline'],
  ...['setup', 'calls', 'rates', 'probes'].map((name) => ['docs/performance.md', name]),
])('%s has the block %s, which each run replaces', (file, name) => {
  const text = readFileSync(file, 'utf8');
  const replaced = withBlock(text, name, 'second run');
  expect(withBlock(withBlock(text, name, 'first run'), name, 'second run')).toBe(replaced);
  expect(replaced).toContain('second run');
});
