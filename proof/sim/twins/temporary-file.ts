import {
  must,
  PAGE_SIZE_BYTES,
  type SharedFile,
  type TemporaryFile,
} from '../../../src/common/base/index.ts';
import type { ReadStoredPage } from '../../../src/common/cluster/index.ts';

const FILES = new WeakMap<SharedFile, TemporaryFile>();

const BLOCK_BYTES = 16 * 1024;

/** Cuts `bytes`, which belong at `offset` of a file, into one part for each block. */
function* partsOf(
  offset: number,
  bytes: Uint8Array,
): Generator<[block: number, start: number, part: Uint8Array]> {
  for (let at = 0; at < bytes.length; ) {
    const start = (offset + at) % BLOCK_BYTES;
    const part = bytes.subarray(at, at + BLOCK_BYTES - start);
    yield [Math.floor((offset + at) / BLOCK_BYTES), start, part];
    at += part.length;
  }
}

/** Creates a temporary file in memory. Holes take no memory, since a node writes far from the file's start. */
export function memoryFile(): TemporaryFile {
  const blocks = new Map<number, Uint8Array>();
  let length = 0;
  const file: TemporaryFile = {
    shared: { descriptor: 0 },
    read: (offset, target) => {
      const wanted = target.subarray(0, Math.max(0, length - offset));
      for (const [number, start, part] of partsOf(offset, wanted)) {
        const block = blocks.get(number);
        if (block === undefined) part.fill(0);
        else part.set(block.subarray(start, start + part.length));
      }
      return wanted.length;
    },
    write: (offset, bytes) => {
      for (const [number, start, part] of partsOf(offset, bytes)) {
        const block = blocks.get(number) ?? new Uint8Array(BLOCK_BYTES);
        block.set(part, start);
        blocks.set(number, block);
      }
      length = Math.max(length, offset + bytes.length);
    },
    truncate: (sizeBytes) => {
      for (const [number, block] of blocks) {
        if (number * BLOCK_BYTES >= sizeBytes) blocks.delete(number);
        else block.fill(0, sizeBytes - number * BLOCK_BYTES);
      }
      length = sizeBytes;
    },
    size: () => length,
    close: () => undefined,
  };
  FILES.set(file.shared, file);
  return file;
}

/** Creates temporary files in memory, and counts those that are open. */
export class CountedFiles {
  readonly #open = new Set<TemporaryFile>();

  get open(): number {
    return this.#open.size;
  }

  readonly create = (): TemporaryFile => {
    const file: TemporaryFile = { ...memoryFile(), close: () => void this.#open.delete(file) };
    this.#open.add(file);
    return file;
  };
}

/** Returns a function that reads pages of the page file with `readPlace`, and others from temporary files in memory. */
export function withMemoryFiles(readPlace: ReadStoredPage): ReadStoredPage {
  return (place, checksum, target, offset, shared) => {
    if (shared === undefined) readPlace(place, checksum, target, offset);
    else {
      const image = target.subarray(offset, offset + PAGE_SIZE_BYTES);
      must(FILES.get(shared), 'an unknown file').read(place * PAGE_SIZE_BYTES, image);
    }
  };
}
