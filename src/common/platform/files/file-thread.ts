import type * as FileSystem from 'node:fs';
import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads';
import { threadOptions } from '../threads/threads.ts';

/** Maximum number of bytes that the file thread writes in one call. Enough for a log entry of 512 pages. */
const COPY_BYTES = 2.25 * 1024 * 1024;

type Name = 'writev' | 'fdatasync' | 'ftruncate' | 'rename' | 'unlink' | 'utimes';

/** A call of `node:fs`: its name and arguments. A write may write less than it was given. */
export type FileTask =
  | { [N in Name]: readonly [name: N, ...args: Parameters<(typeof FileSystem)[`${N}Sync`]>] }[Name]
  /** Opens, syncs and closes a directory in one task, because a descriptor belongs to the thread that opened it. */
  | readonly ['syncDirectory', path: string];

type Done = (error: NodeJS.ErrnoException | null, value?: unknown) => void;
type FileTaskResult = readonly [error: { code?: string; message: string } | null, value?: unknown];

/** Main function of the worker thread. It is sent as source text, so it must not refer to anything outside itself. */
function serve(port: MessagePort, fs: typeof FileSystem): void {
  const syncDirectorySync = (path: string): void => {
    const descriptor = fs.openSync(path, 'r');
    try {
      fs.fsyncSync(descriptor);
    } finally {
      fs.closeSync(descriptor);
    }
  };
  const calls = { ...fs, syncDirectorySync };
  port.on('message', ([name, ...args]: FileTask) => {
    try {
      // The cast is safe because `FileTask` pairs each function name with that function's arguments.
      const run = calls[`${name}Sync`] as (...args: unknown[]) => unknown;
      port.postMessage([null, run(...args)] satisfies FileTaskResult);
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      port.postMessage([
        code === undefined ? { message } : { code, message },
      ] satisfies FileTaskResult);
    }
  });
}

const SOURCE = `(${serve.toString()})(require('node:worker_threads').workerData, require('node:fs'))`;

/**
 * A dedicated thread for file system calls. The runtime's four I/O threads also hash passwords and compress data for
 * the application. Without this thread, each commit would wait behind that work.
 */
export class FileThread {
  /** Whether the thread accepts tasks. Only this class changes the field. */
  isReady = false;
  /** Queue of tasks; the first is running. Only one runs at a time, so all writes can share one buffer. */
  readonly #waiting: (readonly [task: FileTask, done: Done])[] = [];
  readonly #memory = new Uint8Array(new SharedArrayBuffer(COPY_BYTES));
  readonly #port: MessagePort;

  constructor() {
    const { port1, port2 } = new MessageChannel();
    this.#port = port1;
    const worker = new Worker(SOURCE, {
      eval: true,
      ...threadOptions(),
      workerData: port2,
      transferList: [port2],
    });
    worker.unref();
    worker.on('online', () => {
      this.isReady = true;
    });
    worker.on('error', (error) => this.#end(error));
    worker.on('exit', () => this.#end(new Error('the file I/O thread has exited')));
    port1.on('message', ([error, value]: FileTaskResult) => {
      this.#finish(error === null ? null : Object.assign(new Error(error.message), error), value);
    });
    port1.unref();
  }

  run(task: FileTask, done: Done): void {
    if (this.#waiting.push([task, done]) > 1) return;
    this.#port.ref();
    this.#post(task);
  }

  /** Sends a task to the thread. For a write, sends only as many bytes as fit into the shared memory. */
  #post(task: FileTask): void {
    if (task[0] !== 'writev') {
      this.#port.postMessage(task);
      return;
    }
    const [name, descriptor, chunks, position] = task;
    let length = 0;
    for (const { buffer, byteOffset, byteLength } of chunks) {
      const chunk = new Uint8Array(buffer, byteOffset, Math.min(byteLength, COPY_BYTES - length));
      this.#memory.set(chunk, length);
      length += chunk.length;
    }
    this.#port.postMessage([name, descriptor, [this.#memory.subarray(0, length)], position]);
  }

  /** Ends the running task, and starts the next one. */
  #finish(error: Error | null, value?: unknown): void {
    const [, done] = this.#waiting.shift() ?? [];
    // An idle file thread must not keep the process alive.
    if (this.#waiting.length === 0) this.#port.unref();
    else this.#post(this.#waiting[0][0]);
    done?.(error, value);
  }

  #end(error: Error): void {
    this.isReady = false;
    this.#port.unref();
    for (const [, done] of this.#waiting.splice(0)) done(error);
  }
}
