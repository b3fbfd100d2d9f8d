import { expect, test } from 'vitest';
import { WasteRate } from './contention.ts';

/** Lets drafts conflict at `nowMs` until the rate asks for the lock, and returns for how long it does. */
function lockedMs(rate: WasteRate, nowMs: number): number {
  while (rate.lockReason(nowMs) === undefined) rate.record('contention', nowMs);
  let ms = 0;
  while (rate.lockReason(nowMs + ms) !== undefined) ms += 100;
  return ms;
}

test('the time with the lock doubles while drafts are wasted, and starts anew after a calm', () => {
  const rate = new WasteRate();
  const times: number[] = [];
  let nowMs = 0;
  for (const calmMs of [0, 0, 0, 0, 0, 10_000]) {
    nowMs += calmMs + (times.at(-1) ?? 0);
    times.push(lockedMs(rate, nowMs));
  }
  expect(times).toEqual([1_000, 2_000, 4_000, 8_000, 8_000, 1_000]);
});

test('drafts of which half commit go on', () => {
  const rate = new WasteRate();
  for (let i = 0; i < 1_000; i++) rate.record(i % 2 === 0 ? 'contention' : undefined, 0);
  expect(rate.lockReason(0)).toBeUndefined();
});
