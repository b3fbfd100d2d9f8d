import { expect, it } from 'vitest';
import { ManualClock } from '../../../../test/support/machine/world.ts';
import { SealPace } from './sealer.ts';

it('enough bytes are sealed at once, but never beyond the window', () => {
  const clock = new ManualClock();
  const pace = new SealPace(clock, 2, 1000);
  expect(pace.wait(1)).toBe(0);
  pace.sealed();
  clock.advance(40);
  pace.published();
  pace.sealed();
  expect(pace.wait(999)).toBe(20);
  expect(pace.wait(1000)).toBe(0);
  pace.sealed();
  expect(pace.wait(1000)).toBe(Number.POSITIVE_INFINITY);
  pace.published();
  expect(pace.wait(1000)).toBe(0);
});

it('entries of several databases that leave together take one place, until the last is published', () => {
  const clock = new ManualClock();
  const pace = new SealPace(clock, 2, 1000);
  pace.sealed();
  for (let i = 0; i < 100; i++) pace.sealed(true);
  clock.advance(40);
  expect(pace.wait(1000)).toBe(0);
  for (let i = 0; i < 100; i++) pace.published();
  pace.sealed();
  expect(pace.wait(1000)).toBe(Number.POSITIVE_INFINITY);
  pace.published();
  expect(pace.wait(999)).toBe(20);
});

it('entries overlap less while round trips are slow, and as before once a longer route has lasted', () => {
  const clock = new ManualClock();
  const pace = new SealPace(clock, 4, 1000);
  const spacingAfter = (entries: number, roundTripMs: number) => {
    for (let i = 0; i < entries; i++) {
      pace.sealed();
      clock.advance(roundTripMs);
      pace.published();
    }
    pace.sealed();
    const spacing = pace.wait(1);
    expect(pace.wait(1000)).toBe(0);
    pace.dropped();
    return spacing / roundTripMs;
  };
  expect(spacingAfter(50, 2)).toBeCloseTo(1 / 4);
  expect(spacingAfter(30, 8)).toBeGreaterThan(0.75);
  expect(spacingAfter(50, 2)).toBeCloseTo(1 / 4);
  expect(spacingAfter(200, 8)).toBeCloseTo(1 / 4);
});
