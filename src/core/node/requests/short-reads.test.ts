import { expect, test } from 'vitest';
import { ManualClock } from '../../../../test/support/machine/world.ts';
import { ReadBatcher } from './short-reads.ts';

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
