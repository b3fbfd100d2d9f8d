import { expect, test } from 'vitest';
import { SharedLimit } from '../base/index.ts';
import { MemoryReservation } from './budget.ts';
import { TOKEN_SHARING } from './capacity.ts';

test('a token reserves at most as much memory as it leaves for others', () => {
  const memory = new SharedLimit<string>(100, TOKEN_SHARING);
  const greedy = new MemoryReservation(memory, 'a');
  expect([greedy.take(51), greedy.take(50), new MemoryReservation(memory, 'a').take(1)]).toEqual([
    false,
    true,
    false,
  ]);
  const [other, own] = [new MemoryReservation(memory, 'b'), new MemoryReservation(memory)];
  expect([other.take(25), own.take(25), own.take(1)]).toEqual([true, true, false]);
  for (const share of [greedy, other, own]) share.release();
  expect([memory.total, memory.accounts]).toEqual([0, 0]);
});
