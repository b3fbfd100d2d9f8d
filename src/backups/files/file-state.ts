/* Finds out whether another program uses a SQLite file. */
import { statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';

export const JOURNALS: readonly string[] = ['-wal', '-journal'];
/** The files of a SQLite database. */
export const SUFFIXES: readonly string[] = ['', ...JOURNALS, '-shm'];

/**
 * SQLite locks a file during a transaction, and in WAL mode for as long as it is open. Only Linux lists such locks, and
 * only those of the caller's own host and PID namespace, so `false` is no proof.
 */
export async function isLocked(path: string): Promise<boolean> {
  const { dev, ino } = statSync(path, { bigint: true });
  const minor = (dev & 0xffn) | ((dev >> 12n) & 0xfff00n);
  const device = [(dev >> 8n) & 0xfffn, minor].map((part) => part.toString(16).padStart(2, '0'));
  const locks = await readFile('/proc/locks', 'utf8').catch(() => '');
  return locks.includes(` ${device.join(':')}:${ino} `);
}

/** Returns a fingerprint that changes when the database is written. */
export function stateOf(path: string): string {
  const found = SUFFIXES.map((suffix) => statSync(path + suffix, { throwIfNoEntry: false }));
  return found.map((each) => `${each?.size} ${each?.mtimeMs}`).join();
}
