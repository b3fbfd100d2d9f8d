import { expect, test } from 'vitest';
import { ManualClock } from '../../../../test/support/machine/world.ts';
import type { NodeOptions } from '../options.ts';
import { ReadBatcher, ShortReads } from './short-reads.ts';

function begin() {
  const clock = new ManualClock();
  const readBatcher = new ReadBatcher(clock);
  const ran: number[] = [];
  const add = (number: number): void => readBatcher.add(() => void ran.push(number));
  return { clock, ran, add, readBatcher };
}

test('a single read runs at once, and reads that arrive together run as a batch', () => {
  const { clock, ran, add } = begin();
  for (let i = 0; i < 16; i++) add(i);
  expect(ran).toEqual(Array.from({ length: 16 }, (_, i) => i));
  ran.length = 0;
  for (const i of [1, 2, 3]) add(i);
  expect(ran).toEqual([]);
  clock.advance(0);
  expect(ran).toEqual([1, 2, 3]);
  // Several came together, so the next one waits for others.
  add(4);
  expect(ran).toEqual([1, 2, 3]);
  clock.advance(0);
  // No other one came.
  add(5);
  expect(ran).toEqual([1, 2, 3, 4, 5]);
});

test('a read that is added while a batch runs is not lost', () => {
  const { clock, ran, add, readBatcher } = begin();
  for (let i = 0; i < 16; i++) add(i);
  readBatcher.add(() => readBatcher.add(() => add(17)));
  add(16);
  clock.advance(0);
  expect(ran).toEqual(Array.from({ length: 18 }, (_, i) => i));
});

test('the reads that exceed the budget of a turn go to the readers, the costly ones first', async () => {
  const manual = new ManualClock();
  let now = 0;
  const clock = { now: () => now, after: manual.after.bind(manual) };
  const shortReads = new ShortReads({ clock } as NodeOptions);
  const countHere = (sql: string, ms: number): number =>
    Array.from({ length: 1_000 }).filter(() =>
      shortReads.withinTurn({ action: 'describe', sql }, () => (now += ms)),
    ).length;
  expect(countHere('costly', 1)).toBeLessThan(4);
  const quick = countHere('quick', 0.05);
  expect(quick).toBeGreaterThan(10);
  expect(now).toBeLessThan(6);
  manual.advance(0);
  await Promise.resolve().then();
  expect(countHere('quick', 0.05)).toBeGreaterThan(quick);
});
