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
/** Calls that are not worth starting a thread for. An idle node makes them too. */
const SHORT_CALLS: ReadonlySet<FileTask[0]> = new Set(['read', 'readdir', 'lstat']);

/** A file thread that is started on demand. It takes about 12 MB, so it ends when it is not in use. */
class OnDemand {
  /** The thread, once it runs. */
  thread: FileThread | undefined;
  #starting: Promise<void> | undefined;
  #mayStartAt = 0;

  /** Starts the thread, unless it runs. Never rejects. */
  start(): Promise<void> {
    if (this.thread !== undefined || !isNode || performance.now() < this.#mayStartAt)
      return Promise.resolve();
    this.#starting ??= this.#start()
      .catch(() => undefined)
      .then(() => {
        this.#starting = undefined;
        this.#mayStartAt = performance.now() + RESTART_MS;
      });
    return this.#starting;
  }

  async #start(): Promise<void> {
    const fresh = new FileThread();
    if (!(await fresh.started)) return;
    this.thread = fresh;
    this.#endWhenUnused(fresh);
  }

  #endWhenUnused(running: FileThread): void {
    setTimeout(() => {
      if (running.isUsed) this.#endWhenUnused(running);
      else {
        this.thread = undefined;
        running.end();
      }
    }, UNUSED_MS).unref();
  }
}

/** Runs what commits and votes wait for directly. That of a node stays, since it has the directory's lock file open. */
const urgent = new OnDemand();
/** Runs calls that may take long, so that the other thread stays free. It opens no files. */
const background = new OnDemand();
/** The unanswered trivial call: resolves to whether the pool has answered it in time. */
let poolCheck: Promise<boolean> | undefined;

/** Starts the file thread, unless it runs. Never rejects: without the thread, all calls use the pool. */
export function startFileThread(): Promise<void> {
  return urgent.start();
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
 * Runs a call that may take long, such as the sync of a snapshot. Commits may come to wait for it too, as for the next
 * segment of the log, so it uses Node's I/O thread pool only while that is free and no file thread runs. A failure
 * becomes a DiskError that says `what` has failed.
 */
export async function fileCall<T = void>(what: string, task: FileTask): Promise<T> {
  if (urgent.thread === undefined) {
    if (!isNode || (await isPoolFree())) return await runOn(undefined, what, task);
    await urgent.start();
    return await runOn(urgent.thread, what, task);
  }
  if (!SHORT_CALLS.has(task[0])) await background.start();
  return await runOn(background.thread ?? urgent.thread, what, task);
}

/** Like `fileCall`, for a call that a commit or a vote waits for. It stays out of the pool if the file thread runs. */
export function urgentCall<T = void>(what: string, task: FileTask): Promise<T> {
  const { thread } = urgent;
  return thread === undefined ? fileCall(what, task) : runOn(thread, what, task);
}

/** Opens a file and returns its descriptor. A new file is accessible only to its owner. */
export function openFile(path: string, flags: number): Promise<number> {
  return urgentCall(`open ${path}`, ['open', path, flags, 0o600]);
}

export function closeFile(path: string, descriptor: number): Promise<void> {
  const { thread } = urgent;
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
      const failure = urgent.thread?.failure ?? runner?.failure;
      if (failure !== undefined) throw failure;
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
