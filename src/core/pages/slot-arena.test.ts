import { expect, it } from 'vitest';
import { SlotArena } from './slot-arena.ts';

it('only slots allocated since the checkpoint began make the arena full', () => {
  const arena = new SlotArena({ memoryBytes: 2 ** 20 });
  const take = (count: number): void => {
    for (let i = 0; i < count; i++) arena.allocate(1);
  };
  take(1_000);
  expect([arena.isLowOnMemory, arena.mustBlockWriters]).toEqual([true, false]);
  arena.beginCheckpoint();
  take(50);
  expect([arena.mustBlockWriters, arena.isExceeded]).toEqual([false, true]);
  take(10);
  expect(arena.mustBlockWriters).toBe(true);
  arena.endCheckpoint();
  expect([arena.mustBlockWriters, arena.isExceeded]).toEqual([false, false]);
});
