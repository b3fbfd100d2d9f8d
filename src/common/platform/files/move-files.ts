import { rename, rm, unlink } from 'node:fs/promises';
import { systemClock as clock } from '../timers/clock.ts';
import { retryWhileHeld } from './retrying-disk.ts';

/* Renames and removals outside a `Disk`. Each waits while another process holds the file, and throws Node's errors. */

export function renamePath(from: string, to: string): Promise<void> {
  return retryWhileHeld(() => rename(from, to), { clock });
}

export function removeFile(path: string): Promise<void> {
  return retryWhileHeld(() => unlink(path), { clock });
}

/** Removes a folder with everything in it; no error if it does not exist. */
export function removeFolder(path: string): Promise<void> {
  return retryWhileHeld(() => rm(path, { recursive: true, force: true }), { clock });
}
