import { readFile } from 'node:fs/promises';
import type { Limits, Logger } from '../../common/base/index.ts';

/** File descriptors reserved for the node itself: its directory, its threads and connections to other members. */
const OWN = 128;
/** Maximum number of guests: connections without database access, such as members and waiting clients. */
const GUESTS = 256;

/** A node's connection limits. */
export interface Room {
  readonly connections: number;
  /** Limit on connections without database access: members, administrators, and waiting clients. */
  readonly guestsMax: number;
}

/**
 * Lowers the number of connections if this process may open only few files. A node that can open no more files cannot
 * write its log and has to stop. Windows and macOS do not report a limit here, and Node uses the highest one allowed.
 */
export async function roomForConnections(asked: Limits, log: Logger): Promise<Room> {
  const told = await readFile('/proc/self/limits', 'utf8').catch(() => '');
  const files = Number(/^Max open files +(\d+)/m.exec(told)?.[1] ?? Number.POSITIVE_INFINITY);
  const room = roomWithin(files, asked.connections);
  if (room.connections < asked.connections) {
    log(
      'warn',
      `this process may open ${files} files, so clients get ${room.connections} connections instead of ${asked.connections}: raise the limit (ulimit -Hn)`,
    );
  }
  return room;
}

/** Divides the file descriptors between clients and guests. Guests get `GUESTS`, or a third if there are few. */
export function roomWithin(files: number, asked: number): Room {
  const left = Math.max(3, files - OWN);
  const connections = Math.min(asked, Math.max(Math.floor((left * 2) / 3), left - GUESTS));
  return { connections, guestsMax: Math.min(GUESTS, left - connections) };
}
