import { spawn } from 'node:child_process';
import { constants } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { type DiskError, type DiskLock, ignore, type Logger } from '../../base/index.ts';
import { closeFile, diskError, openFile } from '../files/file-call.ts';
import { DirectoryClaim, lockedError, ownerOf } from './directory-claim.ts';
import { holdSocket } from './live-socket.ts';

/** Name of the data directory's lock file. C dqlite locks the same file since 1.16.5 (disk-format.md §10). */
export const LOCK_NAME = 'dqlite-lock';
const OPEN_OR_CREATE = constants.O_RDWR | constants.O_CREAT;
/** open(2) flags of macOS and the BSDs: take a shared or an exclusive flock while opening, or fail at once. */
const O_SHLOCK_BSD = 0x10 | constants.O_NONBLOCK;
const O_EXLOCK_BSD = 0x20 | constants.O_NONBLOCK;
/** libuv's flag for Windows: open without sharing. */
const UV_O_EXLOCK_WINDOWS = 0x10000000;
/** Exit code of util-linux's and busybox's `flock -n` if another process holds the lock. */
const FLOCK_CONFLICT = 1;
/** Outside Linux, `isLockedByOpening` and virus scanners hold the lock file for a moment, so a conflict is retried. */
const OPEN_ATTEMPTS = 30;
const OPEN_PAUSE_MS = 100;

export interface DirectoryLock extends DiskLock {
  /** The file that names this process as the directory's owner, checked before each write. */
  readonly claim: DirectoryClaim;
}

interface SystemLock extends DiskLock {
  /** False for the fallback, which only other processes of Quorate on this host see. */
  readonly isLocked: boolean;
}

/**
 * Locks a directory for this process (disk-format.md §10). A claim file, which names the directory's owner, keeps out
 * processes that do not see the system's lock, and shows the owner when the directory has been deleted.
 *
 * `lost` is called once if that happens, or if another process takes over the directory anyway. Throws DiskError ELOCKED
 * if another process (or this one) holds the lock. With `triesOnce`, it does so at once on every system.
 */
export async function lockDirectory(
  path: string,
  log: Logger,
  lost: (error: DiskError) => void,
  triesOnce = false,
): Promise<DirectoryLock> {
  const lock = await (process.platform === 'linux'
    ? lockByFlock(path, log)
    : lockByOpening(path, log, triesOnce ? 1 : OPEN_ATTEMPTS));
  try {
    const claim = await DirectoryClaim.take(path, { isLocked: lock.isLocked, log, lost });
    return { claim, release: () => claim.release().finally(lock.release) };
  } catch (error) {
    await lock.release();
    throw diskError(error, `lock ${path}`);
  }
}

/**
 * Takes the same BSD lock as C dqlite, so that only one node of either kind runs on the directory. Node.js has no flock
 * call, so the program `flock` locks an inherited descriptor, and the lock stays with this process when that program ends.
 */
async function lockByFlock(path: string, log: Logger): Promise<SystemLock> {
  const file = join(path, LOCK_NAME);
  const descriptor = await openFile(file, OPEN_OR_CREATE);
  let closeSocket: (() => Promise<void>) | undefined;
  const release = async (): Promise<void> => {
    await closeSocket?.();
    await closeFile(file, descriptor);
  };
  try {
    const status = await runFlock(descriptor);
    if (status === FLOCK_CONFLICT)
      throw lockedError(path, await ownerOf(path).catch(() => undefined));
    if (status !== 0) closeSocket = await lockBySocket(path, log);
    return { isLocked: status === 0, release };
  } catch (error) {
    await release();
    throw diskError(error, `lock ${path}`);
  }
}

/** Locks an open file with the program `flock`. Returns its exit code; null if it is missing or was killed. */
function runFlock(descriptor: number): Promise<number | null> {
  return new Promise((resolve) => {
    const child = spawn('flock', ['-n', '-x', '3'], {
      stdio: ['ignore', 'ignore', 'ignore', descriptor],
    });
    child.on('error', () => resolve(null)).on('close', resolve);
  });
}

/** Takes the lock while opening the file, as macOS, BSD and Windows allow. C dqlite does not run on these systems. */
async function lockByOpening(path: string, log: Logger, attempts: number): Promise<SystemLock> {
  const file = join(path, LOCK_NAME);
  const flags = process.platform === 'win32' ? UV_O_EXLOCK_WINDOWS : O_EXLOCK_BSD;
  for (let attempt = 1; attempt <= attempts; attempt++) {
    if (attempt > 1) await sleep(OPEN_PAUSE_MS);
    const descriptor = await openUnlessLocked(file, OPEN_OR_CREATE | flags);
    if (descriptor !== undefined) {
      log('debug', 'the data directory is locked by opening its lock file exclusively', { file });
      return { isLocked: true, release: () => closeFile(file, descriptor) };
    }
  }
  throw lockedError(path);
}

/** Whether a process holds the lock that `lockByOpening` takes. Changes nothing. Throws DiskError. */
export async function isLockedByOpening(path: string): Promise<boolean> {
  const file = join(path, LOCK_NAME);
  const flags = process.platform === 'win32' ? 0 : O_SHLOCK_BSD;
  const descriptor = await openUnlessLocked(file, constants.O_RDONLY | flags);
  if (descriptor !== undefined) await closeFile(file, descriptor);
  return descriptor === undefined;
}

function openUnlessLocked(file: string, flags: number): Promise<number | undefined> {
  return openFile(file, flags).catch(ignore('EAGAIN', 'EWOULDBLOCK', 'EBUSY'));
}

/** Fallback lock for Linux without `flock`: an abstract socket named after the directory, as in Quorate 0.1. */
async function lockBySocket(path: string, log: Logger): Promise<() => Promise<void>> {
  const warning =
    'the "flock" command is missing or failed, so nothing prevents a C dqlite node from opening this data directory at the same time';
  log('warn', warning, { path });
  const { dev, ino } = await stat(path, { bigint: true });
  return await holdSocket(`\0quorate-lock-${dev}-${ino}`).catch((error: NodeJS.ErrnoException) => {
    throw error.code === 'EADDRINUSE' ? lockedError(path) : error;
  });
}
