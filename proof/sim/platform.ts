import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import process from 'node:process';
import { fillRandom, type HashFactory, SeededRandom } from '../../src/common/base/index.ts';
import {
  BLOCK_BYTES,
  EncryptedDisk,
  FileCipher,
  HEADER_BYTES,
  parseFileKeys,
  SEALED_BYTES,
  sizeOfContent,
} from '../../src/common/platform/index.ts';
import { compileSqlite } from '../../src/core/engine/index.ts';
import type { DiskView } from './twins/disk.ts';

/** A key of every simulated disk that is encrypted. */
const KEY_FILE = '5e'.repeat(32);
const KEYS = parseFileKeys(KEY_FILE);

// What a run needs of the platform. None of it decides what happens.

let sqlite: WebAssembly.Module | undefined;

/** Reads SQLite's WASM file from the development dependency. */
export function readSqlite(): Uint8Array<ArrayBuffer> {
  const require = createRequire(import.meta.url);
  return readFileSync(require.resolve('@sqlite.org/sqlite-wasm/sqlite3.wasm'));
}

/** SQLite is compiled once for all runs and test files of a process. */
export function loadSqlite(): WebAssembly.Module {
  sqlite ??= compileSqlite(readSqlite());
  return sqlite;
}

/** Lets all promises settle, without a turn of the event loop: ticks run when the queue of microtasks is empty. */
export function turn(): Promise<void> {
  return new Promise((resolve) => {
    process.nextTick(resolve);
  });
}

export const sha256: HashFactory = () => {
  const hash = createHash('sha256');
  return {
    update: (bytes) => {
      hash.update(bytes);
    },
    digest: () => hash.digest(),
  };
};

/** Disks with encrypted files. The same seed gives the same bytes. */
export function encryptedDisk(seed = 1): DiskView {
  const random = new SeededRandom(seed);
  const makeCipher = (): FileCipher => {
    const secret = new Uint8Array(64);
    fillRandom(random, secret);
    return new FileCipher(secret);
  };
  // Tests read a file page by page, and unwrapping its key takes longer than decrypting a page.
  let sealed: Uint8Array = new Uint8Array(0);
  let opened: FileCipher | undefined;
  const cipherOf = (file: Uint8Array): FileCipher | undefined => {
    const header = file.subarray(0, SEALED_BYTES);
    if (Buffer.compare(header, sealed) !== 0) {
      sealed = Uint8Array.from(header);
      opened = FileCipher.open(file, KEYS);
    }
    return opened;
  };
  return {
    encryptionKey: KEY_FILE,
    mount: (disk) => new EncryptedDisk(disk, KEYS, makeCipher),
    content: (file, offset, end) => {
      const cipher = cipherOf(file);
      if (cipher === undefined) return new Uint8Array(0);
      const length = Math.min(end, sizeOfContent(file.length)) - offset;
      const from = HEADER_BYTES + offset;
      const blocks = file.slice(from, from + Math.ceil(length / BLOCK_BYTES) * BLOCK_BYTES);
      cipher.decrypt(offset, blocks);
      return blocks.subarray(0, length);
    },
  };
}
