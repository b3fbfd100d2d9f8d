import * as fs from 'node:fs';
import process from 'node:process';
import { assert, DiskError, type DiskFile, totalLength } from '../../base/index.ts';
import type { DirectoryClaim } from '../directory-lock/directory-claim.ts';
import { closeFile, fileCall, openFile, urgentCall } from '../files/file-call.ts';
import type { Shortages } from '../files/shortages.ts';
import { isNode } from '../runtime.ts';

/**
 * Maximum number of zero bytes per write when preallocating a file. Linux may cache the bytes of one write as a single
 * unit, and the larger that unit is, the more each later write into it costs.
 */
const ZERO_BYTES = 128 * 1024;
/** Source of the zeroes that `allocate` writes. Shared by all files, and never changed. */
const ZEROS = new Uint8Array(ZERO_BYTES);

/** A file's directory. Before each write, `claim` is used to check that this process still owns the directory. */
interface Claimed {
  readonly claim: DirectoryClaim | undefined;
  readonly shortages: Shortages;
}

type Call = typeof fileCall;

/**
 * A file of the real file system. Calls are queued and run in order. Durable writes use a second descriptor opened with
 * O_DSYNC, so that write and sync are one system call. Except in Node on Linux they are a write and an fdatasync: O_DSYNC
 * does not reach the medium on macOS and does not exist on Windows, and Deno writes on the thread that calls it.
 */
export class RealDiskFile implements DiskFile {
  readonly #path: string;
  readonly #descriptor: number;
  readonly #directory: Claimed;
  #durable: number | undefined;
  #last: Promise<unknown> = Promise.resolve();
  #closed = false;

  constructor(path: string, descriptor: number, directory: Claimed) {
    this.#path = path;
    this.#descriptor = descriptor;
    this.#directory = directory;
  }

  read(offset: number, target: Uint8Array): Promise<number> {
    return this.#inOrder(async () => {
      let done = 0;
      while (done < target.length) {
        const rest = target.subarray(done);
        const task = ['read', this.#descriptor, rest, 0, rest.length, offset + done] as const;
        const count = await this.#outlast(() => fileCall<number>(`read ${this.#path}`, task));
        if (count === 0) break;
        done += count;
      }
      return done;
    });
  }

  write(offset: number, chunks: readonly Uint8Array[]): Promise<void> {
    return this.#inOrder(() => this.#writeAll(fileCall, this.#descriptor, offset, chunks));
  }

  writeDurable(offset: number, chunks: readonly Uint8Array[]): Promise<void> {
    if (this.#durable !== undefined) {
      const descriptor = this.#durable;
      return this.#inOrder(() => this.#writeAll(urgentCall, descriptor, offset, chunks));
    }
    return this.#inOrder(async () => {
      if (isNode && process.platform === 'linux') {
        this.#durable ??= await this.#openDurable();
        await this.#writeAll(urgentCall, this.#durable, offset, chunks);
      } else {
        await this.#writeAll(urgentCall, this.#descriptor, offset, chunks);
        await this.#sync(urgentCall);
      }
    });
  }

  sync(): Promise<void> {
    return this.#inOrder(() => this.#sync(fileCall));
  }

  allocate(sizeBytes: number): Promise<void> {
    return this.#inOrder(async () => {
      const { size } = await this.#stat(this.#descriptor);
      // Write actual zeroes. Later writes then change neither the size nor the extents of the file, and cannot fail
      // because the file system is full.
      for (let at = Number(size); at < sizeBytes; at += ZERO_BYTES) {
        await this.#writeAll(fileCall, this.#descriptor, at, [ZEROS.subarray(0, sizeBytes - at)]);
      }
    });
  }

  truncate(sizeBytes: number): Promise<void> {
    const task = ['ftruncate', this.#descriptor, sizeBytes] as const;
    return this.#inOrder(() => this.#change(() => fileCall(`truncate ${this.#path}`, task)));
  }

  close(): Promise<void> {
    const closed = this.#inOrder(async () => {
      if (this.#durable !== undefined) await closeFile(this.#path, this.#durable);
      await closeFile(this.#path, this.#descriptor);
    });
    this.#closed = true;
    return closed;
  }

  #inOrder<T>(run: () => Promise<T>): Promise<T> {
    if (this.#closed) return Promise.reject(new DiskError('EBADF', `${this.#path} is closed`));
    const result = this.#last.then(run, run);
    this.#last = result;
    return result;
  }

  #outlast<T>(call: () => Promise<T>): Promise<T> {
    return this.#directory.shortages.outlast(call);
  }

  /** Checks the claim before each attempt, since another process may take the directory over during a long wait. */
  #change<T>(call: () => Promise<T>): Promise<T> {
    return this.#outlast(() => this.#directory.claim?.check()?.then(call) ?? call());
  }

  #sync(call: Call): Promise<void> {
    return call(`sync ${this.#path}`, ['fdatasync', this.#descriptor]);
  }

  #stat(descriptor: number): Promise<Pick<fs.BigIntStats, 'size' | 'ino' | 'dev'>> {
    const task = ['fstat', descriptor, { bigint: true }] as const;
    return this.#outlast(() => urgentCall(`stat ${this.#path}`, task));
  }

  /** Opens the O_DSYNC descriptor on first use. It is opened by name, so the file must not have been renamed. */
  async #openDurable(): Promise<number> {
    const flags = fs.constants.O_WRONLY | fs.constants.O_DSYNC;
    const descriptor = await this.#outlast(() => openFile(this.#path, flags));
    const [mine, other] = await Promise.all([this.#stat(this.#descriptor), this.#stat(descriptor)]);
    const isSame = mine.ino === other.ino && mine.dev === other.dev;
    assert(isSame, () => `${this.#path} was renamed before its first durable write`);
    return descriptor;
  }

  /**
   * Writes all chunks, in a loop because one system call may write only a part and stop in the middle of a chunk. Unlike
   * a sync, a durable write may be repeated, since it hands its bytes to the system again.
   */
  async #writeAll(
    call: Call,
    descriptor: number,
    offset: number,
    chunks: readonly Uint8Array[],
  ): Promise<void> {
    let left = totalLength(chunks);
    let rest = chunks;
    let at = offset;
    while (left > 0) {
      const task = ['writev', descriptor, rest, at] as const;
      const count = await this.#change(() => call<number>(`write ${this.#path}`, task));
      if (count === 0)
        throw new DiskError('EIO', `cannot write ${this.#path}: the system wrote 0 bytes`);
      left -= count;
      at += count;
      if (left > 0) rest = withoutFirst(count, rest);
    }
  }
}

/** Returns views of all but the first `count` bytes. */
function withoutFirst(count: number, chunks: readonly Uint8Array[]): Uint8Array[] {
  let end = 0;
  return chunks.flatMap((chunk) => {
    end += chunk.length;
    return end > count ? [chunk.subarray(Math.max(0, chunk.length - (end - count)))] : [];
  });
}
