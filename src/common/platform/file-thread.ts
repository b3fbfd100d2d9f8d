import type * as FileSystem from 'node:fs';
import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads';

/** Most bytes of one write. An entry with 512 pages is written at once. */
const COPY_BYTES = 2.25 * 1024 * 1024;

type Name = 'writev' | 'fdatasync' | 'ftruncate' | 'rename' | 'unlink' | 'utimes';

/** A call of `node:fs`: its name and arguments. A write may write less than it was given. */
export type FileTask =
  | { [N in Name]: readonly [name: N, ...args: Parameters<(typeof FileSystem)[`${N}Sync`]>] }[Name]
  /** Opens, syncs and closes a directory, since the descriptor belongs to the thread that opens it. */
  | readonly ['syncDirectory', path: string];

type Done = (error: NodeJS.ErrnoException | null, value?: unknown) => void;
type Answer = readonly [error: { code?: string; message: string } | null, value?: unknown];

/** Runs in the thread, which gets only its source text. So it must not use anything outside of this function. */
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
      // The arguments are those of the function with this name.
      const run = calls[`${name}Sync`] as (...args: unknown[]) => unknown;
      port.postMessage([null, run(...args)] satisfies Answer);
    } catch (error) {
      const { code, message } = error as NodeJS.ErrnoException;
      port.postMessage([code === undefined ? { message } : { code, message }] satisfies Answer);
    }
  });
}

const SOURCE = `(${serve.toString()})(require('node:worker_threads').workerData, require('node:fs'))`;

/**
 * A thread for calls of the file system. The runtime has four threads for them, which also hash the passwords and
 * compress the data of the program. Without this thread each commit would wait behind that work.
 */
export class FileThread {
  /** Whether it accepts tasks. Only this class changes it. */
  isReady = false;
  /** The thread runs one task after another, so its answers come in this order. */
  readonly #waiting: Done[] = [];
  readonly #port: MessagePort;
  /** Memory for the next writes, `COPY_BYTES` each. There are as many as there ever were writes at once. */
  readonly #free: SharedArrayBuffer[] = [];

  constructor() {
    const { port1, port2 } = new MessageChannel();
    this.#port = port1;
    const worker = new Worker(SOURCE, {
      eval: true,
      // If the process was started with `--input-type=module`, the source would be a module, without `require`.
      execArgv: [],
      workerData: port2,
      transferList: [port2],
    });
    worker.unref();
    worker.on('online', () => {
      this.isReady = true;
    });
    worker.on('error', (error) => this.#end(error));
    worker.on('exit', () => this.#end(new Error('the thread for files has ended')));
    port1.on('message', ([error, value]: Answer) => {
      this.#finish(error === null ? null : Object.assign(new Error(error.message), error), value);
    });
    port1.unref();
  }

  run(task: FileTask, done: Done): void {
    if (task[0] === 'writev') this.#write(task, done);
    else this.#post(task, done);
  }

  /** Copies as many chunks as fit into one write. */
  #write(
    [name, descriptor, chunks, position]: FileTask & readonly ['writev', ...unknown[]],
    done: Done,
  ): void {
    const memory = this.#free.pop() ?? new SharedArrayBuffer(COPY_BYTES);
    const bytes = new Uint8Array(memory);
    let length = 0;
    for (const { buffer, byteOffset, byteLength } of chunks) {
      const chunk = new Uint8Array(buffer, byteOffset, Math.min(byteLength, COPY_BYTES - length));
      bytes.set(chunk, length);
      length += chunk.length;
    }
    this.#post([name, descriptor, [bytes.subarray(0, length)], position], (error, value) => {
      this.#free.push(memory);
      done(error, value);
    });
  }

  #post(task: FileTask, done: Done): void {
    this.#port.postMessage(task);
    if (this.#waiting.push(done) === 1) this.#port.ref();
  }

  /** Ends the oldest task. */
  #finish(error: Error | null, value?: unknown): void {
    const done = this.#waiting.shift();
    // Lets the process end when nothing is left to do.
    if (this.#waiting.length === 0) this.#port.unref();
    done?.(error, value);
  }

  #end(error: Error): void {
    this.isReady = false;
    while (this.#waiting.length > 0) this.#finish(error);
  }
}
