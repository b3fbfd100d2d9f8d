import type { PageMemory } from './contract.ts';
import { ABSENT } from './slot-memory.ts';

/** Copies a page of the version at `root`, as the base of a delta. Leaves `target` alone if there is no such page. */
export function copyOldPage(
  memory: PageMemory,
  root: number,
  pageNumber: number,
  target: Uint8Array,
): void {
  const entry = memory.find(root, pageNumber);
  // The page is about to be replaced, so it would only take space in the cache.
  if (entry !== ABSENT) memory.copy(entry, target, 0, true);
}
