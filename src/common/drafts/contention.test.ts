import { expect, test } from 'vitest';
import { ConflictRate } from './contention.ts';

/** Lets drafts conflict at `nowMs` until the rate asks for the lock, and returns for how long it does. */
function lockedMs(rate: ConflictRate, nowMs: number): number {
  while (!rate.isHigh(nowMs)) rate.record(true, nowMs);
  let ms = 0;
  while (rate.isHigh(nowMs + ms)) ms += 100;
  return ms;
}

test('the time with the lock doubles while drafts conflict, and starts anew after a calm', () => {
  const rate = new ConflictRate();
  const times: number[] = [];
  let nowMs = 0;
  for (const calmMs of [0, 0, 0, 0, 10_000]) {
    nowMs += calmMs + (times.at(-1) ?? 0);
    times.push(lockedMs(rate, nowMs));
  }
  expect(times).toEqual([1_000, 2_000, 4_000, 4_000, 1_000]);
});

test('drafts of which half commit go on', () => {
  const rate = new ConflictRate();
  for (let i = 0; i < 1_000; i++) rate.record(i % 2 === 0, 0);
  expect(rate.isHigh(0)).toBe(false);
});
