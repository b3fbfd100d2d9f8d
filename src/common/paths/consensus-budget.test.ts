import { expect, test } from 'vitest';
import { ConsensusBudget } from './consensus-budget.ts';

function begin() {
  const world = { now: 0, lastIndex: 0, readerRequests: 0, timers: [] as (() => void)[] };
  const after = (_ms: number, run: () => void) => {
    world.timers.push(run);
    return { cancel: () => undefined };
  };
  const budget = new ConsensusBudget(
    { now: () => world.now, after },
    { lastIndex: () => world.lastIndex, readerRequests: () => world.readerRequests },
  );
  /** Returns how many of some reads of one turn have run. */
  const turn = (sql: string, ms: number, count = 100, isInTransaction = false): number => {
    const read = () => (world.now += ms);
    const results = Array.from({ length: count }, () => budget.run(sql, isInTransaction, read));
    for (const run of world.timers.splice(0)) run();
    return results.filter((result) => result !== 'refused').length;
  };
  return { world, budget, turn };
}

test('a flood of costly reads goes to the readers, apart from a few in each turn', () => {
  const { turn } = begin();
  turn('costly', 0.9);
  expect([turn('costly', 0.9), turn('costly', 0.9)]).toEqual([4, 4]);
});

test('quick reads stay, however many there are, unless they are in transactions', () => {
  const { turn } = begin();
  expect(turn('quick', 0.03, 1_000)).toBe(1_000);
  expect(turn('quick', 0.03, 1_000, true)).toBeLessThan(140);
});

test('a quick read stays after its thread has lost the CPU once', () => {
  const { turn } = begin();
  turn('quick', 0.02);
  turn('quick', 50, 1);
  expect(turn('quick', 0.02, 1_000)).toBe(1_000);
});

test('a statement that is quick only with some parameters cannot fill a turn', () => {
  const { world, budget } = begin();
  for (let i = 0; i < 1_000; i++) budget.run('skewed', false, () => (world.now += i % 2 || 0.01));
  expect(world.now).toBeLessThan(10);
});

test('while the log grows, no read begins that would hold up a write', () => {
  const { world, turn } = begin();
  turn('costly', 0.9);
  turn('costly', 0.9, 4);
  world.lastIndex++;
  const turns = () => [turn('costly', 0.9, 9), turn('medium', 0.15, 9), turn('quick', 0.03, 99)];
  expect(turns()).toEqual([0, 9, 99]);
  world.readerRequests = 8;
  expect(turns()).toEqual([0, 2, 99]);
  world.now += 200;
  expect(turns()).toEqual([4, 9, 99]);
});

test('a statement that has become quick comes back, even beside writes', () => {
  const { world, turn } = begin();
  for (let i = 0; i < 3; i++) turn('changing', 1.4, 2);
  world.lastIndex++;
  turn('changing', 0.03, 500);
  expect(turn('changing', 0.03)).toBe(100);
});

test('after a refusal, transactions begin on a reader for a moment', () => {
  const { world, budget, turn } = begin();
  expect(budget.admitsTransaction).toBe(true);
  turn('costly', 0.9);
  expect(budget.admitsTransaction).toBe(false);
  world.now += 5;
  expect(budget.admitsTransaction).toBe(true);
});

test('transactions begin on a reader while the log grows under an overload of reads', () => {
  const { world, budget } = begin();
  world.readerRequests = 8;
  expect(budget.admitsTransaction).toBe(true);
  world.lastIndex++;
  expect(budget.admitsTransaction).toBe(false);
  world.readerRequests = 7;
  expect(budget.admitsTransaction).toBe(true);
});
