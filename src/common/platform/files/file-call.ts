import * as fs from 'node:fs';
import { codeOf, DiskError, messageOf } from '../../base/index.ts';
import { isNode } from '../runtime.ts';
import { clearTimeout, performance, setImmediate, setTimeout } from '../timers/real-timers.ts';
import { type Done, type FileTask, FileThread } from './file-thread.ts';

/** Node's I/O thread pool counts as busy if it has not answered a trivial call within this time. */
const BUSY_MS = 20;
/** After the file thread has failed to start, this much time passes before the next attempt. */
const RESTART_MS = 1_000;
/** Interval at which the file thread is ended if it is not in use. */
const UNUSED_MS = 30_000;

/** The file thread, once it runs. */
let thread: FileThread | undefined;
let starting: Promise<void> | undefined;
let mayStartAt = 0;
/** The unanswered trivial call: resolves to whether the pool has answered it in time. */
let poolCheck: Promise<boolean> | undefined;

/** Starts the file thread, unless it runs. Never rejects: without the thread, all calls use the pool. */
export function startFileThread(): Promise<void> {
  if (thread !== undefined || !isNode || performance.now() < mayStartAt) return Promise.resolve();
  const start = async (): Promise<void> => {
    const fresh = new FileThread();
    if (!(await fresh.started)) return;
    thread = fresh;
    endWhenUnused(fresh);
  };
  starting ??= start()
    .catch(() => undefined)
    .then(() => {
      starting = undefined;
      mayStartAt = performance.now() + RESTART_MS;
    });
  return starting;
}

/** The thread takes about 12 MB. That of a node stays, since it has the directory's lock file open. */
function endWhenUnused(running: FileThread): void {
  setTimeout(() => {
    if (running.isUsed) endWhenUnused(running);
    else {
      thread = undefined;
      running.end();
    }
  }, UNUSED_MS).unref();
}

/** A call that waits in the pool cannot be taken back, so a trivial one finds out first whether it would wait. */
function isPoolFree(): Promise<boolean> {
  poolCheck ??= new Promise((resolve) => {
    // If this thread was busy itself, the answer is already there, and is read before the immediate runs.
    const timer = setTimeout(() => setImmediate(() => resolve(false)), BUSY_MS);
    fs.access('/', () => {
      clearTimeout(timer);
      poolCheck = undefined;
      resolve(true);
    });
  });
  return poolCheck;
}

/**
 * Runs a call that may take long, such as the sync of a snapshot. It uses Node's I/O thread pool if that is free, so
 * that the file thread stays free for commits. A failure becomes a DiskError that says `what` has failed.
 */
export async function fileCall<T = void>(what: string, task: FileTask): Promise<T> {
  if (!isNode || (await isPoolFree())) return await runOn(undefined, what, task);
  await startFileThread();
  return await runOn(thread, what, task);
}

/** Like `fileCall`, for a call that a commit or a vote waits for. It stays out of the pool if the file thread runs. */
export function urgentCall<T = void>(what: string, task: FileTask): Promise<T> {
  return thread === undefined ? fileCall(what, task) : runOn(thread, what, task);
}

/** Opens a file and returns its descriptor. A new file is accessible only to its owner. */
export function openFile(path: string, flags: number): Promise<number> {
  return urgentCall(`open ${path}`, ['open', path, flags, 0o600]);
}

export function closeFile(path: string, descriptor: number): Promise<void> {
  const opener = thread?.descriptors.has(descriptor) === true ? thread : undefined;
  return runOn(opener, `close ${path}`, ['close', descriptor]);
}

/** `runner` undefined = the pool. */
function runOn<T>(runner: FileThread | undefined, what: string, task: FileTask): Promise<T> {
  return new Promise((resolve, reject) => {
    const done: Done = (error, value) => {
      if (error) reject(diskError(error, what));
      else resolve(value as T);
    };
    try {
      // The descriptors of a file thread that has died are closed, and their numbers may belong to other files by now.
      if (thread?.failure !== undefined) throw thread.failure;
      if (runner !== undefined) runner.run(task, done);
      else Reflect.apply(Reflect.get(fs, task[0]), undefined, [...task.slice(1), done]);
    } catch (error) {
      reject(diskError(error, what));
    }
  });
}

/** Returns a DiskError with the operating system's code. `what` completes the sentence "cannot …". */
export function diskError(error: unknown, what: string): DiskError {
  if (error instanceof DiskError) return error;
  const code = codeOf(error) || 'EIO';
  const message = messageOf(error).replace(/^unknown[^,]*/i, code);
  return new DiskError(code, `cannot ${what}: ${message}`, error);
}
