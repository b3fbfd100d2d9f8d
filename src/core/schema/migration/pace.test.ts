import { expect, test } from 'vitest';
import { Pace } from './pace.ts';

const STALL_MS = 1_000;
/** The work of a batch of the usual size, and of the largest. */
const USUAL = 100;
const LARGEST = 1_250;

/** Runs a migration in which each batch takes `batchMs`. `added` returns the work that writers add before a batch. */
function race(backlog: number, added: (atMs: number, batch: number) => number, batchMs = 250) {
  const pace = new Pace();
  const scales: number[] = [];
  for (let atMs = 0, left = backlog; scales.length < 100_000; atMs += batchMs) {
    const scale = pace.nextScale(STALL_MS);
    left += added(atMs, scales.push(scale)) - USUAL * scale;
    if (left <= 0) return { outcome: 'ended', atMs, scales };
    const lost = pace.noteBehind(USUAL * scale, left, atMs);
    if (lost !== undefined) return { outcome: 'given up', atMs, scales, lost };
  }
  throw new Error('the migration has neither ended nor failed');
}

test('batches keep their size while they gain on the writers', () => {
  expect(new Set(race(100_000, () => USUAL / 2).scales)).toEqual(new Set([1]));
});

test.each([80, 100, 300, 900, 1_200])(
  'a migration ends beside writers that add %i (ML5)',
  (added) => {
    expect(race(100_000, () => added).outcome).toBe('ended');
  },
);

test.each([LARGEST, 2 * LARGEST])('it is given up beside writers that add %i (ML5)', (added) => {
  const { outcome, lost } = race(100_000, () => added);
  expect(outcome).toBe('given up');
  expect(lost).toEqual({ ms: 100_000, done: 400 * LARGEST, added: 400 * added });
});

test('a burst of a minute passes, whenever it begins, and the batches shrink again', () => {
  for (let startMs = 0; startMs < 40_000; startMs += 1_750) {
    const isBurst = (atMs: number): boolean => atMs >= startMs && atMs < startMs + 60_000;
    const { outcome, scales } = race(1_000_000, (atMs) => (isBurst(atMs) ? 20 * LARGEST : 0));
    expect([outcome, scales.at(-1)]).toEqual(['ended', 1]);
  }
});

test('one bulk write does not count against the time that it takes to catch up', () => {
  const added = (_: number, batch: number): number => (batch === 100 ? 5_000_000 : 1_000);
  expect(race(200_000, added).outcome).toBe('ended');
});

test('long transactions between the batches change nothing', () => {
  expect(race(100_000, () => 900, 600_000).scales).toEqual(race(100_000, () => 900).scales);
});

test('writers that outrun it on average cannot hide that by pausing', () => {
  const added = (atMs: number): number => (atMs % 90_000 === 0 ? 500 * LARGEST : 0);
  expect(race(100_000, added).outcome).toBe('given up');
});
