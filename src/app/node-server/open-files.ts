import { readFile } from 'node:fs/promises';
import type { Limits, Logger } from '../../common/base/index.ts';

/** File descriptors reserved for the node itself: its directory, its threads and connections to other members. */
const RESERVED_FILES = 128;
/** Maximum number of connections that use no database, such as those of other members and of waiting clients. */
const GUESTS = 256;

/** A node's connection limits. */
export interface ConnectionLimits {
  readonly connections: number;
  /** Limit on connections without database access: members, administrators, and waiting clients. */
  readonly guestsMax: number;
}

/**
 * Lowers the connection limit to fit the process's limit on open files, since a node that cannot open its log files
 * cannot commit. The limit is read only on Linux. On Windows and macOS, Node.js already uses the highest one allowed.
 */
export async function connectionLimits(asked: Limits, log: Logger): Promise<ConnectionLimits> {
  const processLimits = await readFile('/proc/self/limits', 'utf8').catch(() => '');
  const files = Number(
    /^Max open files +(\d+)/m.exec(processLimits)?.[1] ?? Number.POSITIVE_INFINITY,
  );
  const limits = connectionLimitsWithin(files, asked.connections);
  if (limits.connections < asked.connections) {
    log(
      'warn',
      `this process may open only ${files} files, so the node accepts ${limits.connections} client connections instead of ${asked.connections}: raise the limit on open files (ulimit -Hn)`,
    );
  }
  return limits;
}

/** Computes the connection limits. A third of the descriptors, up to `GUESTS`, is kept from database clients. */
export function connectionLimitsWithin(files: number, asked: number): ConnectionLimits {
  const left = Math.max(3, files - RESERVED_FILES);
  const connections = Math.min(asked, Math.max(Math.floor((left * 2) / 3), left - GUESTS));
  return { connections, guestsMax: Math.min(GUESTS, left - connections) };
}
