import { assert, ByteWriter, DecodeError } from '../../base/index.ts';
import { type FieldParser, ParsedStream } from '../field-stream.ts';
import { XxHash32, xxhash32 } from '../xxhash32.ts';
import { Lz4BlockDecoder } from './block-decoder.ts';
import { compressedBytesMax, LZ4_WINDOW_BYTES, Lz4BlockEncoder } from './block-encoder.ts';

const LZ4_MAGIC = 0x184d2204;
const VERSION = 0x40;
const VERSION_MASK = 0xc0;
const INDEPENDENT = 0x20;
const BLOCK_CHECKSUM = 0x10;
const CONTENT_SIZE = 0x08;
const CONTENT_CHECKSUM = 0x04;
const RESERVED_FLAG = 0x02;
const DICTIONARY = 0x01;
const STORED = 0x8000_0000;
/** Block size code in the LZ4 frame header. Codes 4 to 7 mean 64 KiB, 256 KiB, 1 MiB and 4 MiB. */
const BLOCK_CODE = 5;
/** Block size. Compressing a block takes about a millisecond, so it does not stall consensus on the same thread. */
const BLOCK_BYTES = 256 * 1024;

/** Whether a file starts with the magic number of an LZ4 frame. */
export function isLz4Frame(start: Uint8Array): boolean {
  return start.length >= 4 && readU32(start) === LZ4_MAGIC;
}

/**
 * Compresses a stream of known length into one LZ4 frame that every dqlite version can read (disk-format.md §8.2):
 * independent blocks of 256 KiB, with content size and content checksum. Memory: about two blocks.
 */
export class Lz4FrameEncoder {
  readonly #contentBytes: number;
  readonly #blocks: Lz4BlockEncoder;
  readonly #hash = new XxHash32();
  #pendingBytes = 0;
  #takenBytes = 0;
  /** Finished parts of the frame that were not returned yet. */
  readonly #parts: Uint8Array[];

  /** `contentBytes`: exact length of everything that will be written. */
  constructor(contentBytes: number) {
    assert(Number.isSafeInteger(contentBytes) && contentBytes >= 0, 'lz4: bad content size');
    this.#contentBytes = contentBytes;
    this.#blocks = new Lz4BlockEncoder(Math.min(BLOCK_BYTES, Math.max(contentBytes, 1)));
    this.#parts = [frameHeader(contentBytes)];
  }

  /** Adds up to 256 KiB of content. Returns any finished parts of the frame, which are valid until the next call. */
  write(content: Uint8Array): readonly Uint8Array[] {
    assert(content.length <= BLOCK_BYTES, 'lz4: too much content at once');
    this.#takenBytes += content.length;
    assert(this.#takenBytes <= this.#contentBytes, 'lz4: more content than announced');
    this.#hash.update(content);
    const { source } = this.#blocks;
    let at = 0;
    while (at < content.length) {
      const count = Math.min(content.length - at, source.length - this.#pendingBytes);
      source.set(content.subarray(at, at + count), this.#pendingBytes);
      this.#pendingBytes += count;
      at += count;
      if (this.#pendingBytes === source.length) this.#compress();
    }
    return this.#parts.splice(0);
  }

  /** Ends the frame. Asserts that exactly the announced length was written. */
  finish(): readonly Uint8Array[] {
    assert(this.#takenBytes === this.#contentBytes, 'lz4: less content than announced');
    if (this.#pendingBytes > 0) this.#compress();
    this.#parts.push(new ByteWriter(8).u32(0).u32(this.#hash.digest()).finish());
    return this.#parts.splice(0);
  }

  #compress(): void {
    const bytes = this.#pendingBytes;
    this.#pendingBytes = 0;
    const compressed = this.#blocks.encode(bytes);
    const isSmaller = compressed.length < bytes;
    const data = isSmaller ? compressed : this.#blocks.copy(bytes);
    const head = isSmaller ? data.length : (STORED | bytes) >>> 0;
    this.#parts.push(new ByteWriter(4).u32(head).finish(), data);
  }
}

function frameHeader(contentBytes: number): Uint8Array {
  const flags = VERSION | INDEPENDENT | CONTENT_SIZE | CONTENT_CHECKSUM;
  const writer = new ByteWriter(15).u32(LZ4_MAGIC).u8(flags);
  writer.u8(BLOCK_CODE << 4).safe(contentBytes);
  return writer.u8(descriptorChecksum(writer.copy().subarray(4))).finish();
}

function descriptorChecksum(descriptor: Uint8Array): number {
  return (xxhash32(descriptor) >>> 8) & 255;
}

interface Descriptor {
  readonly independent: boolean;
  readonly blockChecksum: boolean;
  readonly contentChecksum: boolean;
  readonly contentBytes: number | undefined;
  readonly blockBytes: number;
}

/**
 * Decompresses one LZ4 frame of any kind that arrives in chunks of any size. Holds one compressed block, one decoded
 * block and the earlier output that matches may refer to: at most 12 MiB, whatever the frame announces (W3). Throws
 * DecodeError on any damage, and when the content becomes larger than announced.
 */
export class Lz4FrameDecoder {
  readonly #stream = new ParsedStream('lz4', this.#frame());
  /** Length of the content if the frame says so and its header was read. */
  contentBytes: number | undefined;
  #emit: (content: Uint8Array) => void = () => undefined;
  /** The block decoder. Its output buffer holds the earlier content that matches may refer to, then the new block. */
  #blocks: Lz4BlockDecoder | undefined;
  #windowBytes = 0;

  /** Calls `emit` with content in order, valid during the call only. Throws DecodeError on bytes after the frame. */
  write(chunk: Uint8Array, emit: (content: Uint8Array) => void): void {
    this.#emit = emit;
    this.#stream.write(chunk);
  }

  /** Must be called after the last byte. Throws DecodeError when the frame is not complete. */
  finish(): void {
    this.#stream.finish();
  }

  *#frame(): FieldParser {
    if (!isLz4Frame(yield 4))
      throw new DecodeError('lz4: the data does not begin with an LZ4 frame header');
    const [flags] = yield 1;
    const frame = readDescriptor(flags, yield flags & CONTENT_SIZE ? 10 : 2);
    this.contentBytes = frame.contentBytes;
    const limit = frame.contentBytes ?? Number.POSITIVE_INFINITY;
    const hash = new XxHash32();
    let produced = 0;
    for (let head = readU32(yield 4); head !== 0; head = readU32(yield 4)) {
      const bytes = head & ~STORED;
      // No valid block exceeds the frame's block size, because data that does not shrink is stored uncompressed.
      if (bytes === 0 || bytes > frame.blockBytes)
        throw new DecodeError('lz4: a block has an invalid size');
      const field = yield bytes + (frame.blockChecksum ? 4 : 0);
      const content = this.#block(frame, head >= STORED, field);
      produced += content.length;
      if (produced > limit)
        throw new DecodeError('lz4: the content is larger than the frame header says');
      hash.update(content);
      if (content.length > 0) this.#emit(content);
    }
    this.#blocks = undefined;
    if (produced !== (frame.contentBytes ?? produced)) {
      throw new DecodeError(
        `lz4: the content has ${produced} bytes instead of ${frame.contentBytes}`,
      );
    }
    if (frame.contentChecksum && readU32(yield 4) !== hash.digest()) {
      throw new DecodeError('lz4: the content has a wrong checksum');
    }
  }

  #block(frame: Descriptor, isStored: boolean, field: Uint8Array): Uint8Array {
    const data = frame.blockChecksum ? field.subarray(0, -4) : field;
    if (frame.blockChecksum && readU32(field.subarray(-4)) !== xxhash32(data)) {
      throw new DecodeError('lz4: a block has a wrong checksum');
    }
    return isStored && frame.independent ? data : this.#decode(frame, isStored, data);
  }

  /** Decodes a block and appends it to the earlier output, which its matches may refer to if blocks are linked. */
  #decode(frame: Descriptor, isStored: boolean, data: Uint8Array): Uint8Array {
    const roomBytes = Math.min(frame.blockBytes, frame.contentBytes ?? frame.blockBytes);
    // Matches reach back 64 KiB. Leave room for twice as much earlier output, so that it rarely has to be moved.
    const historyBytes = frame.independent ? 0 : 2 * LZ4_WINDOW_BYTES;
    const sourceBytes = compressedBytesMax(roomBytes);
    if (data.length > sourceBytes) throw new DecodeError('lz4: a block is larger than allowed');
    this.#blocks ??= new Lz4BlockDecoder(sourceBytes, historyBytes + roomBytes);
    const window = this.#blocks.target;
    if (frame.independent) this.#windowBytes = 0;
    else if (this.#windowBytes > historyBytes) {
      window.copyWithin(0, this.#windowBytes - LZ4_WINDOW_BYTES, this.#windowBytes);
      this.#windowBytes = LZ4_WINDOW_BYTES;
    }
    const start = this.#windowBytes;
    const limit = Math.min(window.length, start + frame.blockBytes);
    if (isStored) {
      if (data.length > limit - start) throw new DecodeError('lz4: a block is larger than allowed');
      window.set(data, start);
      this.#windowBytes = start + data.length;
    } else {
      this.#windowBytes = this.#blocks.decode(data, start, limit);
    }
    return window.subarray(start, this.#windowBytes);
  }
}

/** Parses the LZ4 frame header. `field` has the bytes after the flags: block size, optional content size, checksum. */
function readDescriptor(flags: number, field: Uint8Array): Descriptor {
  if ((flags & VERSION_MASK) !== VERSION) throw new DecodeError('lz4: unknown version');
  if (flags & DICTIONARY) throw new DecodeError('lz4: dictionaries are not supported');
  if (flags & RESERVED_FLAG || field[0] & 0x8f) throw new DecodeError('lz4: reserved bits are set');
  const code = field[0] >> 4;
  if (code < 4) throw new DecodeError(`lz4: unknown block size ${code}`);
  if (descriptorChecksum(Uint8Array.of(flags, ...field.subarray(0, -1))) !== field.at(-1)) {
    throw new DecodeError('lz4: the frame header has a wrong checksum');
  }
  let contentBytes: number | undefined;
  if (flags & CONTENT_SIZE) {
    const high = readU32(field.subarray(5));
    if (high >= 0x200000) throw new DecodeError('lz4: the content size is above 2^53');
    contentBytes = high * 2 ** 32 + readU32(field.subarray(1));
  }
  return {
    independent: (flags & INDEPENDENT) !== 0,
    blockChecksum: (flags & BLOCK_CHECKSUM) !== 0,
    contentChecksum: (flags & CONTENT_CHECKSUM) !== 0,
    contentBytes,
    blockBytes: 1 << (8 + 2 * code),
  };
}

function readU32(bytes: Uint8Array): number {
  return (bytes[0] | (bytes[1] << 8) | (bytes[2] << 16) | (bytes[3] << 24)) >>> 0;
}
