import { expect, test } from 'vitest';
import { Share } from './budget.ts';

test('a token reserves at most as much memory as it leaves for others', () => {
  const memory = { left: 100, perTenant: new Map() };
  const greedy = new Share(memory, 'a');
  expect([greedy.take(51), greedy.take(50), new Share(memory, 'a').take(1)]).toEqual([
    false,
    true,
    false,
  ]);
  const [other, own] = [new Share(memory, 'b'), new Share(memory)];
  expect([other.take(25), own.take(25), own.take(1)]).toEqual([true, true, false]);
  for (const share of [greedy, other, own]) share.release();
  expect(memory).toEqual({ left: 100, perTenant: new Map() });
});
