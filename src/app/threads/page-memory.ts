import { totalmem } from 'node:os';
import process from 'node:process';
import { effectiveLimits, LIMITS, type Limits, type Logger } from '../../common/base/index.ts';
import type { StartOptions } from '../options.ts';

/** Minimum memory for database pages. With less, even a modest database would constantly be read from the disk. */
export const PAGE_MEMORY_MIN = 32 * 1024 * 1024;

/** Limits for SQLite's caches, each pool of connections, and buffers awaiting garbage collection, as shares of `memoryBytes`. */
export const SHARE = {
  writerCaches: 1 / 4,
  readerCaches: 1 / 8,
  connections: 1 / 4,
  garbage: 1 / 16,
} as const;

/** The options of a node whose defaults depend on its memory, with those defaults filled in. */
export interface Resources {
  readonly memoryBytes: number;
  readonly readers: number;
  readonly limits: Limits;
  /** Whether sorts may exceed `limits.temporaryBytes` while the disk has plenty of space: only if that is the default. */
  readonly usesFreeSpace: boolean;
}

/** Returns the memory limits of each pool of connections that run on their caller's thread. */
export function forkMemory({ limits, memoryBytes }: Pick<Resources, 'limits' | 'memoryBytes'>): {
  readonly engineBytes: number;
  readonly connectionBytes: number;
} {
  return { engineBytes: limits.engineBytes, connectionBytes: memoryBytes * SHARE.connections };
}

/**
 * Fills in defaults that suit the memory available for database pages. With little memory, a node has only one reader
 * thread (each takes 35 MB). It also keeps less of its Raft log in memory, and writes smaller log entries.
 */
export function resourcesOf(options: StartOptions, log: Logger): Resources {
  const { memoryBytes = pageMemory(), readers } = options;
  const limits = effectiveLimits(options.limits ?? {}, (message) => log('warn', message));
  const isLittle = memoryBytes < 4 * PAGE_MEMORY_MIN;
  const lower = isLittle ? { logMemoryBytes: 4 * 1024 * 1024, entryPages: 256 } : {};
  return {
    memoryBytes,
    readers: readers ?? (isLittle ? 1 : 2),
    limits: { ...LIMITS, ...lower, ...limits },
    usesFreeSpace: options.limits?.temporaryBytes === undefined,
  };
}

/**
 * Returns the default memory for pages, in bytes: a quarter of what this process may use. The rest is for the program,
 * for SQLite, and for the system's cache, which contains the same pages.
 */
function pageMemory(): number {
  // The memory limit of this process. Without a limit, Node reports 0, or more than the host has.
  const bound = process.constrainedMemory() || Number.POSITIVE_INFINITY;
  return Math.max(PAGE_MEMORY_MIN, Math.floor(Math.min(bound, totalmem()) / 4));
}
