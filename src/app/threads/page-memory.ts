import { totalmem } from 'node:os';
import process from 'node:process';
import type { Limits } from '../../common/base/index.ts';

/** Minimum memory for database pages. With less, even a modest database would constantly be read from the disk. */
export const PAGE_MEMORY_MIN = 32 * 1024 * 1024;

/**
 * Returns the memory for pages, in bytes: a quarter of what this process may use. The rest is for the program, for
 * SQLite, and for the system's cache, which contains the same pages.
 */
export function pageMemory(wanted: number | undefined): number {
  // The memory limit of this process. Without a limit, Node reports 0, or more than the computer has.
  const bound = process.constrainedMemory() || Number.POSITIVE_INFINITY;
  const quarter = Math.floor(Math.min(bound, totalmem()) / 4);
  return wanted ?? Math.max(PAGE_MEMORY_MIN, quarter);
}

/** Limits for SQLite's caches and for each thread's uncollected buffers, as fractions of the memory for pages. */
export const SHARE = { writerCaches: 1 / 4, readerCaches: 1 / 8, garbage: 1 / 16 } as const;

/**
 * Returns the defaults that depend on the memory for pages. With little memory, a node gets only one reader thread,
 * since each takes 35 MB, keeps less of its log in memory, and writes smaller log entries.
 */
export function defaultsFor(memoryBytes: number): { readers: number; limits: Partial<Limits> } {
  if (memoryBytes >= 4 * PAGE_MEMORY_MIN) return { readers: 2, limits: {} };
  return { readers: 1, limits: { logMemoryBytes: 4 * 1024 * 1024, entryPages: 256 } };
}
