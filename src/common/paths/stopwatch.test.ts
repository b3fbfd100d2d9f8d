import { expect, test } from 'vitest';
import { Stopwatch } from './stopwatch.ts';

/** Returns after how many of the gaps between readings a statement is over its limit; undefined = it never is. */
function gapsUntilOver(watch: Stopwatch, gaps: readonly number[], share = 1): number | undefined {
  let now = 1_000;
  watch.restart(now);
  for (const [at, gap] of gaps.entries()) {
    now += gap;
    if (watch.isOver(now, share)) return at + 1;
  }
  return undefined;
}

test.each<[string, number[], number | undefined]>([
  ['steady work ends at the limit', [25, 25, 25, 25, 25], 4],
  ['one pause of any length ends no short statement', [5, 60_000, 5, 5], undefined],
  ['work after a pause still counts', [60_000, 25, 25, 25], 3],
  ['steps that each exceed the limit end after the second', [500, 500, 500], 2],
])('under a limit of 100 ms, %s', (_rule, gaps, expected) => {
  expect(gapsUntilOver(new Stopwatch(100), gaps)).toBe(expected);
});

test('a share of the limit ends sooner, and no limit never', () => {
  expect(gapsUntilOver(new Stopwatch(100), [10, 10, 10, 10], 1 / 4)).toBe(3);
  expect(gapsUntilOver(new Stopwatch(0), [500, 500, 500])).toBeUndefined();
});

test('without a time, a restart counts from the first reading', () => {
  const watch = new Stopwatch(100);
  gapsUntilOver(watch, [50, 50]);
  watch.restart();
  const isOverAt = [5_000, 5_050, 5_099].map((now) => watch.isOver(now));
  expect(isOverAt).not.toContain(true);
  expect(watch.isOver(5_100)).toBe(true);
});
