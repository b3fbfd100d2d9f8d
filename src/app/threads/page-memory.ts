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

/** Limits for SQLite's page caches and for buffers awaiting garbage collection, as fractions of `pageMemory()`. */
export const SHARE = { writerCaches: 1 / 4, readerCaches: 1 / 8, garbage: 1 / 16 } as const;

/**
 * Returns defaults that suit the memory available for database pages. With little memory, a node has only one reader
 * thread (each takes 35 MB). It also keeps less of its Raft log in memory, and writes smaller log entries.
 */
export function defaultsFor(memoryBytes: number): { readers: number; limits: Partial<Limits> } {
  if (memoryBytes >= 4 * PAGE_MEMORY_MIN) return { readers: 2, limits: {} };
  return { readers: 1, limits: { logMemoryBytes: 4 * 1024 * 1024, entryPages: 256 } };
}
