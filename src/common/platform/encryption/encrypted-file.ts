import { type DiskFile, TaskQueue } from '../../base/index.ts';
import { BLOCK_BYTES, type FileCipher, HEADER_BYTES } from './file-cipher.ts';

/**
 * An encrypted file is longer than its content by the header and one cipher block. The extra block leaves room to pad
 * the last block of the content.
 */
const OVERHEAD_BYTES = HEADER_BYTES + BLOCK_BYTES;
/** A long read is decrypted in pieces of this size, so that it needs no second buffer of its whole length. */
const PIECE_BYTES = 512 * 1024;

/** Length of the content of an encrypted file; 0 if a crash has left less than a header. */
export function sizeOfContent(sizeBytes: number): number {
  return Math.max(0, sizeBytes - OVERHEAD_BYTES);
}

function floor(offset: number): number {
  return offset - (offset % BLOCK_BYTES);
}

function ceil(offset: number): number {
  return floor(offset + BLOCK_BYTES - 1);
}

/** The cached end of a newly created file, so that an append need not read the last cipher block from disk first. */
interface Known {
  sizeBytes: number;
  /** Offset after the last byte that was written. */
  readonly end: number;
  /** Plaintext of the last cipher block that was written (the one that contains the offset `end`). */
  readonly tail: Uint8Array;
}

/**
 * The content of an encrypted file. A write that begins or ends inside a block encrypts the whole block again,
 * including bytes that were durable before. This is as safe as a plain write into the same sector, because a block
 * never crosses a sector and a sector is written whole or not at all.
 *
 * `truncate` leaves the old bytes behind the new end in the last block. A truncated file must therefore not grow by
 * `allocate`, only by writes at its end.
 */
export class EncryptedFile implements DiskFile {
  readonly #file: DiskFile;
  readonly #cipher: FileCipher;
  readonly #calls = new TaskQueue();
  #known: Known | undefined;

  constructor(file: DiskFile, cipher: FileCipher, isNew: boolean) {
    this.#file = file;
    this.#cipher = cipher;
    this.#known = isNew ? { sizeBytes: 0, end: 0, tail: new Uint8Array(0) } : undefined;
  }

  read(offset: number, target: Uint8Array): Promise<number> {
    return this.#calls.run(() => this.#read(offset, target));
  }

  write(offset: number, chunks: readonly Uint8Array[]): Promise<void> {
    return this.#calls.run(() => this.#write('write', offset, chunks));
  }

  writeDurable(offset: number, chunks: readonly Uint8Array[]): Promise<void> {
    return this.#calls.run(() => this.#write('writeDurable', offset, chunks));
  }

  sync(): Promise<void> {
    return this.#calls.run(() => this.#file.sync());
  }

  allocate(sizeBytes: number): Promise<void> {
    return this.#calls.run(async () => {
      await this.#file.allocate(sizeBytes + OVERHEAD_BYTES);
      if (this.#known !== undefined && this.#known.sizeBytes < sizeBytes) {
        this.#known.sizeBytes = sizeBytes;
      }
    });
  }

  truncate(sizeBytes: number): Promise<void> {
    return this.#calls.run(() => {
      this.#known = undefined;
      return this.#file.truncate(sizeBytes + OVERHEAD_BYTES);
    });
  }

  close(): Promise<void> {
    return this.#calls.run(() => this.#file.close());
  }

  async #read(offset: number, target: Uint8Array): Promise<number> {
    // A piece may begin and end inside a cipher block, and one more block is read after it.
    const memory = new Uint8Array(Math.min(target.length, PIECE_BYTES) + 3 * BLOCK_BYTES);
    for (let at = 0; at < target.length; at += PIECE_BYTES) {
      const piece = target.subarray(at, at + PIECE_BYTES);
      const count = await this.#readPiece(offset + at, piece, memory);
      if (count < piece.length) return at + count;
    }
    return target.length;
  }

  async #readPiece(offset: number, target: Uint8Array, memory: Uint8Array): Promise<number> {
    const first = floor(offset);
    const end = ceil(offset + target.length);
    // Read one more cipher block than requested: a short read then shows that the file's content ends in this range.
    const bytes = memory.subarray(0, end + BLOCK_BYTES - first);
    const count = await this.#file.read(HEADER_BYTES + first, bytes);
    const contentEnd =
      count < bytes.length ? sizeOfContent(HEADER_BYTES + first + count) : offset + target.length;
    const length = Math.max(0, Math.min(target.length, contentEnd - offset));
    const blocks = bytes.subarray(0, ceil(offset + length) - first);
    this.#cipher.decrypt(first, blocks);
    target.set(blocks.subarray(offset - first, offset - first + length));
    return length;
  }

  async #write(
    how: 'write' | 'writeDurable',
    offset: number,
    chunks: readonly Uint8Array[],
  ): Promise<void> {
    const end = chunks.reduce((at, chunk) => at + chunk.length, offset);
    if (end === offset) return;
    const known = this.#known;
    this.#known = undefined;
    const first = floor(offset);
    const last = floor(end);
    const padded = new Uint8Array(end + BLOCK_BYTES - first);
    const bytes = padded.subarray(0, ceil(end) - first);
    // A write may cover only part of its first and last cipher block, so read the rest of those to encrypt them whole.
    const before = offset === first ? undefined : await this.#block(first, known);
    const after = await this.#block(last, known);
    if (end !== last) bytes.set(after, last - first);
    if (before !== undefined) bytes.set(before.subarray(0, offset - first));
    let at = offset - first;
    for (const chunk of chunks) {
      bytes.set(chunk, at);
      at += chunk.length;
    }
    const isEnd = last + after.length <= end;
    const tail = bytes.slice(last - first, isEnd ? end - first : undefined);
    this.#cipher.encrypt(first, bytes);
    await this.#file[how](HEADER_BYTES + first, [isEnd ? padded : bytes]);
    if (known !== undefined && end >= known.end) {
      this.#known = { sizeBytes: Math.max(known.sizeBytes, end), end, tail };
    }
  }

  /** Returns the content of one block, which is shorter at the end of the file. */
  async #block(at: number, known: Known | undefined): Promise<Uint8Array> {
    if (known !== undefined && at === floor(known.end) && at !== known.end) return known.tail;
    if (known !== undefined && at >= known.end) {
      return new Uint8Array(Math.max(0, Math.min(BLOCK_BYTES, known.sizeBytes - at)));
    }
    const block = new Uint8Array(BLOCK_BYTES);
    return block.subarray(0, await this.#read(at, block));
  }
}
