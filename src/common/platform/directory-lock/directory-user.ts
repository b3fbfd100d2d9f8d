import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { ownerOf } from './directory-claim.ts';
import { isLockedByOpening, LOCK_NAME } from './directory-lock.ts';

/** Linux's list of file locks. Each line has a lock's kind, mode, access, process, device and inode. */
const LOCKS = '/proc/locks';
const LOCK_LINE = /^\d+: FLOCK +\S+ +WRITE +(\d+) +[0-9a-f]+:[0-9a-f]+:(\d+) /gm;

/** Describes the process that uses a data directory, without taking the lock; undefined = none was found. */
export async function directoryUser(path: string): Promise<string | undefined> {
  if (process.platform !== 'linux') {
    // These systems do not say which process holds a lock.
    return (await isLockedByOpening(path).catch(() => false)) ? 'another process' : undefined;
  }
  const owner = await ownerOf(path).catch(() => undefined);
  if (owner !== undefined) return owner;
  try {
    const { ino } = await stat(join(path, LOCK_NAME), { bigint: true });
    const locks = await readFile(LOCKS, 'utf8');
    for (const [, pid, inode] of locks.matchAll(LOCK_LINE)) {
      if (BigInt(inode) === ino) return `process ${pid}`;
    }
  } catch {
    // No owner is found: the lock file does not exist yet, or the system has no /proc/locks.
  }
  return undefined;
}
