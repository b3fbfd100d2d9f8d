import * as fs from 'node:fs';
import { DiskError } from '../../base/index.ts';
import { isNode } from '../runtime.ts';
import { performance } from '../timers/real-timers.ts';
import { type FileTask, FileThread } from './file-thread.ts';

type Done<T> = (error: NodeJS.ErrnoException | null, value?: T) => void;

const { writev, fdatasync, ftruncate, rename, unlink, utimes } = fs;
const CALLS = { fdatasync, ftruncate, rename, unlink, utimes, syncDirectory };

function syncDirectory(path: string, done: Done<void>): void {
  fs.open(path, 'r', (error, descriptor) => {
    if (error) done(error);
    else fs.fsync(descriptor, (failed) => fs.close(descriptor, () => done(failed)));
  });
}

/** A file call slower than this triggers a check of whether Node's I/O thread pool is busy. */
const SLOW_MS = 20;
/** An idle I/O thread answers a trivial call within this time. */
const IDLE_MS = 5;
/** How often a busy I/O thread pool is checked. Once idle, the pool is preferred to the costlier `FileThread`. */
const POOL_CHECK_MS = 1_000;

/** Thread for file calls while Node's I/O pool is busy. Started on demand, as it costs memory and time per call. */
let thread: FileThread | undefined;
let isCheckingPool = false;
let isPoolBusy = false;
let poolCheckedAt = 0;

function checkPool(): void {
  if (isCheckingPool) return;
  isCheckingPool = true;
  const begun = performance.now();
  fs.stat('/', () => {
    isCheckingPool = false;
    poolCheckedAt = performance.now();
    isPoolBusy = poolCheckedAt - begun > IDLE_MS;
    if (isPoolBusy && isNode) thread ??= new FileThread();
  });
}

/** Runs one call of `node:fs` with a callback. A failure becomes a DiskError that says `what` has failed. */
export function call<T>(what: string, run: (done: Done<T>) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    try {
      run((error, value) => {
        if (error) reject(diskError(error, what));
        else resolve(value as T);
      });
    } catch (error) {
      reject(diskError(error, what));
    }
  });
}

/** Opens a file and returns its descriptor. A new file is accessible only to its owner. */
export function openFile(path: string, flags: number): Promise<number> {
  return call(`open ${path}`, (done) => fs.open(path, flags, 0o600, done));
}

export function closeFile(path: string, descriptor: number): Promise<void> {
  return call(`close ${path}`, (done) => fs.close(descriptor, done));
}

/** Runs a latency-critical file system call, on a dedicated thread if Node's I/O thread pool is busy. */
export function urgentCall<T = void>(what: string, task: FileTask): Promise<T> {
  const begun = performance.now();
  if (isPoolBusy && begun - poolCheckedAt > POOL_CHECK_MS) checkPool();
  return call<T>(what, (done) => {
    const timed: Done<unknown> = (error, value) => {
      if (performance.now() - begun > SLOW_MS) checkPool();
      done(error, value as T);
    };
    if (isPoolBusy && thread?.isReady) thread.run(task, timed);
    // Every commit writes, so that call is spelled out: spreading its arguments takes several times as long.
    else if (task[0] === 'writev') writev(task[1], task[2], task[3] ?? null, timed);
    else {
      const [name, ...args] = task;
      (CALLS[name] as (...args: unknown[]) => void)(...args, timed);
    }
  });
}

/** Returns a DiskError with the operating system's code. `what` completes the sentence "cannot …". */
export function diskError(error: unknown, what: string): DiskError {
  if (error instanceof DiskError) return error;
  const { code, message } = error as NodeJS.ErrnoException;
  return new DiskError(code ?? 'EIO', `cannot ${what}: ${message}`, error);
}
