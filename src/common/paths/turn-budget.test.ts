import { expect, test } from 'vitest';
import { systemClock } from '../platform/index.ts';
import { TurnBudget } from './turn-budget.ts';

/** Spends the time of equal reads for as long as they may run, and returns their sum in ms. */
function burst(budget: TurnBudget, ms: number, sqlOf: (n: number) => string): number {
  let count = 0;
  for (; budget.place(sqlOf(count)) === 'here'; count++) budget.spend(sqlOf(count), ms, false);
  return count * ms;
}

test.for([0.01, 0.3, 1, 6, 9])('reads of %d ms hold one turn for at most 30 ms', async (ms) => {
  const budget = new TurnBudget(systemClock);
  for (const sqlOf of [() => 'same', (n: number) => `text ${n}`]) {
    const heldMs = burst(budget, ms, sqlOf);
    expect(heldMs).toBeGreaterThan(10);
    expect(heldMs).toBeLessThanOrEqual(30);
    await budget.nextTurn;
  }
});

test('searches go elsewhere while lookups stay', () => {
  const budget = new TurnBudget(systemClock);
  burst(budget, 2, () => 'search');
  expect([budget.place('search'), budget.place('lookup')]).toEqual(['elsewhere', 'here']);
});

test('lookups wait for the next turn, also if one has lost its CPU', () => {
  const budget = new TurnBudget(systemClock);
  budget.spend('lookup', 50, false);
  expect(budget.place('lookup')).toBe('next-turn');
});

test('a burst of queries that exceed their limit is not tried one by one', () => {
  const budget = new TurnBudget(systemClock);
  budget.spend('report', 10, true);
  budget.spend('report', 10, true);
  expect(budget.place('report')).toBe('elsewhere');
});

test('a transaction waits to begin only behind the quick reads of other transactions', async () => {
  const budget = new TurnBudget(systemClock);
  const admitsAfter = async (ms: number, isInTransaction: boolean): Promise<boolean> => {
    await budget.nextTurn;
    while (budget.place('read') === 'here') budget.spend('read', ms, false, isInTransaction);
    return budget.admitsTransaction;
  };
  expect(await admitsAfter(0.1, true)).toBe(false);
  expect(await admitsAfter(0.1, false)).toBe(true);
  expect(await admitsAfter(2, true)).toBe(true);
});

test('a turn that has lost its CPU a few times lets only some transactions move', async () => {
  const budget = new TurnBudget(systemClock);
  for (let pauses = 0; pauses < 4; pauses++) budget.spend('lookup', 4, false, true);
  expect(budget.place('lookup')).toBe('elsewhere');
  let moves = 0;
  for (; budget.admitsTransaction && moves < 400; moves++) budget.countMove();
  expect(moves).toBe(32);
  await budget.nextTurn;
  expect(budget.admitsTransaction).toBe(true);
});
