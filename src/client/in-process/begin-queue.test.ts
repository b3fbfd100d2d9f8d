import { expect, test } from 'vitest';
import { APPLICATION_LIMITS, TurnBudget } from '../../common/paths/index.ts';
import { systemClock } from '../../common/platform/index.ts';
import { BeginQueue } from './begin-queue.ts';

const COUNT = 600;

/** Spends time as a quick read does. */
async function read(turn: TurnBudget, isInTransaction: boolean): Promise<void> {
  while (turn.place('read') === 'next-turn') await turn.nextTurn;
  turn.spend('read', APPLICATION_LIMITS.quickReadMs / 2, false, isInTransaction);
}

test('transactions that need many turns in all begin in order, and few are open at once', async () => {
  const turn = new TurnBudget(systemClock);
  const queue = new BeginQueue(systemClock, turn);
  const numbers = Array.from({ length: COUNT }, (_, n) => n);
  const begun: number[] = [];
  let open = 0;
  let openMax = 0;
  const transact = async (n: number): Promise<void> => {
    await queue.enter();
    begun.push(n);
    openMax = Math.max(openMax, ++open);
    for (let i = 0; i < 14; i++) await read(turn, true);
    open--;
  };
  await Promise.all(numbers.map(transact));
  expect(begun).toEqual(numbers);
  expect(openMax).toBeLessThanOrEqual(2);
});

test('all begin although none ends, and single reads use up every turn', async () => {
  const turn = new TurnBudget(systemClock);
  const queue = new BeginQueue(systemClock, turn);
  let begun = 0;
  for (let n = 0; n < COUNT; n++) void queue.enter().then(() => begun++);
  for (let reads = 0; reads < 10_000 && begun < COUNT; reads++) await read(turn, false);
  expect(begun).toBe(COUNT);
});
