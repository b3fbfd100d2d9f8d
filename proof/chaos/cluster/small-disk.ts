import { execFileSync } from 'node:child_process';
import { closeSync, existsSync, openSync, rmSync, statfsSync, writeSync } from 'node:fs';
import process from 'node:process';

const BALLOON = 'balloon';
const CHUNK_BYTES = 1 << 20;
/** A disk is outgrown if less than this share of it is free. */
const FREE_SHARE = 1 / 8;

/** Returns whether this process may mount file systems. */
export function canMount(): boolean {
  return process.platform === 'linux' && process.getuid?.() === 0 && existsSync('/bin/mount');
}

function mount(...args: readonly string[]): void {
  execFileSync('/bin/mount', args, { stdio: 'pipe' });
}

/** A tmpfs at the directory of one node, which can be filled and enlarged. Throws if it cannot be mounted. */
export class SmallDisk {
  readonly #path: string;
  #megabytes: number;
  #full = false;

  get isFull(): boolean {
    return this.#full;
  }

  /** Whether the node's own files leave hardly any room. */
  get isOutgrown(): boolean {
    const { bavail, blocks } = statfsSync(this.#path);
    return !this.#full && bavail < blocks * FREE_SHARE;
  }

  constructor(path: string, megabytes: number) {
    this.#path = path;
    this.#megabytes = megabytes;
    mount('-t', 'tmpfs', '-o', `size=${megabytes}m`, 'tmpfs', path);
  }

  /** Doubles the size under the running node, as its warning about disk space asks of an operator. */
  enlarge(): void {
    this.#megabytes *= 2;
    mount('-o', `remount,size=${this.#megabytes}m`, this.#path);
  }

  /** Writes until nothing more fits. The last chunks are small, so that not even a page is left. */
  fill(): void {
    this.#full = true;
    const file = openSync(`${this.#path}/${BALLOON}`, 'w');
    let chunk = Buffer.alloc(CHUNK_BYTES);
    for (;;) {
      try {
        if (writeSync(file, chunk) < chunk.length && chunk.length === 1) break;
      } catch {
        if (chunk.length === 1) break;
        chunk = chunk.subarray(0, Math.max(1, chunk.length >> 4));
      }
    }
    closeSync(file);
  }

  relieve(): void {
    this.#full = false;
    rmSync(`${this.#path}/${BALLOON}`, { force: true });
  }

  /** Unmounts lazily, because a process that is about to end may still have files open. */
  unmount(): void {
    try {
      execFileSync('/bin/umount', ['-l', this.#path], { stdio: 'pipe' });
    } catch {
      // It was not mounted.
    }
  }
}
