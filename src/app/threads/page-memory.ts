import { totalmem } from 'node:os';
import process from 'node:process';
import type { Limits } from '../../common/base/index.ts';

/** With less memory, a database of some size would be read from the disk all the time. */
export const PAGE_MEMORY_MIN = 32 * 1024 * 1024;

/**
 * Returns the memory for pages, in bytes: a quarter of what this process may use. The rest is for the program, for
 * SQLite, and for the system's cache, which contains the same pages.
 */
export function pageMemory(wanted: number | undefined): number {
  // 0, or more than the computer has, means that this process has no limit.
  const bound = process.constrainedMemory() || Number.POSITIVE_INFINITY;
  const quarter = Math.floor(Math.min(bound, totalmem()) / 4);
  return wanted ?? Math.max(PAGE_MEMORY_MIN, quarter);
}

/** Limits of other memory, as parts of the memory for pages. That of garbage applies to each thread. */
export const SHARE = { writerCaches: 1 / 4, readerCaches: 1 / 8, garbage: 1 / 16 } as const;

/**
 * Returns the defaults that depend on the memory for pages. A node with little of it has one reader thread, which takes
 * 35 MB while it works, and less of the log in memory and in flight.
 */
export function defaultsFor(memoryBytes: number): { readers: number; limits: Partial<Limits> } {
  if (memoryBytes >= 4 * PAGE_MEMORY_MIN) return { readers: 2, limits: {} };
  return { readers: 1, limits: { logMemoryBytes: 4 * 1024 * 1024, entryPages: 256 } };
}
