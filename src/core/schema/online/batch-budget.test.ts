import { expect, test } from 'vitest';
import { BatchBudget, FIRST_ROWS } from './batch-budget.ts';

function budgetOf(rows: number) {
  const clock = { ms: 0, now: () => clock.ms };
  return { clock, budget: new BatchBudget({ ms: 20, pages: 768, rows }, clock) };
}

test('a batch has time for rows although preparing it has taken long', () => {
  const { clock, budget } = budgetOf(1_000);
  clock.ms = 80;
  expect([budget.spendPages(1), budget.spendPages(1)]).toEqual([true, true]);
  clock.ms = 90;
  expect(budget.spendPages(1)).toBe(false);
});

test.each([
  [1_000, 2, 500],
  [FIRST_ROWS, FIRST_ROWS, FIRST_ROWS],
])('a leader that was stopped in a batch of %i rows goes on with many', (rows, written, next) => {
  const { clock, budget } = budgetOf(rows);
  budget.spendPages(1);
  budget.ranges++;
  budget.spendRows(written);
  clock.ms = 80;
  expect(budget.nextRows(5)).toBe(next);
});
