import { expect, test } from 'vitest';
import type { Result } from './contest.ts';
import { tableOf } from './report.ts';

function result(name: string, rates: readonly number[]): Result {
  const latencies = { p50: 1, p90: 1, p99: 2_500, p999: 1, max: 1 };
  const use = { cpuSeconds: 1, writtenBytes: 0, deviceWrites: 5, deviceBytes: 10, logBytes: 20 };
  return {
    name,
    runs: rates.map((operations) => ({
      figures: { operations, seconds: 1, busy: 0, failures: 0, ...latencies },
      use,
    })),
  };
}

test('a ratio compares medians, and a missing contestant is named with the reason', () => {
  const row = {
    id: 'x',
    title: 'x',
    who: [],
    contestants: () => Promise.resolve([]),
  };
  const outcome = (own: readonly number[]): string =>
    tableOf([
      {
        row,
        results: [result('quorate', own), result('peer', [50, 10, 1_000])],
        absent: ['other: not run: no package'],
      },
    ]);
  expect(outcome([100, 5_000, 1])).toContain('| 2.00× |');
  expect(outcome([99, 5_000, 1])).toContain('| 1.98× |');
  expect(outcome([99])).toContain('other: not run: no package');
  expect(outcome([99])).toContain('| 2.5 ms |');
});
