import { expect, test } from 'vitest';
import { MemoryReservation } from './budget.ts';

test('a token reserves at most as much memory as it leaves for others', () => {
  const memory = { left: 100, perTenant: new Map() };
  const greedy = new MemoryReservation(memory, 'a');
  expect([greedy.take(51), greedy.take(50), new MemoryReservation(memory, 'a').take(1)]).toEqual([
    false,
    true,
    false,
  ]);
  const [other, own] = [new MemoryReservation(memory, 'b'), new MemoryReservation(memory)];
  expect([other.take(25), own.take(25), own.take(1)]).toEqual([true, true, false]);
  for (const share of [greedy, other, own]) share.release();
  expect(memory).toEqual({ left: 100, perTenant: new Map() });
});
