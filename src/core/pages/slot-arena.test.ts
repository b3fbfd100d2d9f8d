import { expect, it } from 'vitest';
import { SlotArena } from './slot-arena.ts';

/*
 * 1 MiB is 256 pages, of which a third is cache. That leaves 170 slots: 113 for the time between checkpoints, and 57 for
 * the writes that arrive during one.
 */
const MEMORY_BYTES = 2 ** 20;
const SLOTS_DURING_CHECKPOINT = 57;
/** A transaction that is far larger than the memory. */
const LARGE_TRANSACTION_SLOTS = 1_000;

function allocate(arena: SlotArena, slots: number): void {
  for (let i = 0; i < slots; i++) arena.allocate(1);
}

function afterLargeTransaction(): SlotArena {
  const arena = new SlotArena({ memoryBytes: MEMORY_BYTES });
  allocate(arena, LARGE_TRANSACTION_SLOTS);
  return arena;
}

it('a large transaction makes memory short, but blocks no writer before a checkpoint begins', () => {
  const arena = afterLargeTransaction();
  expect(arena.isLowOnMemory).toBe(true);
  expect(arena.mustBlockWriters).toBe(false);
});

it('writers wait only for the slots that were allocated since the checkpoint began', () => {
  const arena = afterLargeTransaction();
  arena.beginCheckpoint();
  allocate(arena, SLOTS_DURING_CHECKPOINT - 1);
  expect(arena.mustBlockWriters).toBe(false);
  allocate(arena, 1);
  expect(arena.mustBlockWriters).toBe(true);
  arena.endCheckpoint();
  expect(arena.mustBlockWriters).toBe(false);
});

it("a follower's limit also counts the slots from before the checkpoint, until that ends", () => {
  const arena = afterLargeTransaction();
  arena.beginCheckpoint();
  expect(arena.isExceeded).toBe(true);
  arena.endCheckpoint();
  expect(arena.isExceeded).toBe(false);
});

it('the objects that a thread keeps for pages do not grow with its memory', () => {
  const keptViews = (slots: number): number => {
    const arena = new SlotArena();
    const all = Array.from({ length: slots }, () => arena.allocate(1));
    const views = all.map((slot) => arena.page(slot));
    return all.filter((slot, i) => arena.page(slot) === views[i]).length;
  };
  expect(keptViews(60_000)).toBe(keptViews(40_000));
});
