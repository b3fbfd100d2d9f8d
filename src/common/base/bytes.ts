import { QuorateError } from './errors/error.ts';

/** Thrown when bytes from a peer, a client or a file are malformed. */
export class DecodeError extends QuorateError {
  constructor(message: string) {
    super('MALFORMED', message);
  }

  /** Any QuorateError with the code MALFORMED counts, whoever has made it. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return value instanceof QuorateError && value.code === 'MALFORMED';
  }
}

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
const encoder = new TextEncoder();

/** Scratch view for 64-bit numbers. Creating a DataView for each buffer would cost more than the reads themselves. */
const word = new DataView(new ArrayBuffer(8));

function wordAt(bytes: Uint8Array, at: number): DataView {
  word.setUint32(0, u32At(bytes, at), true);
  word.setUint32(4, u32At(bytes, at + 4), true);
  return word;
}

/** Reads little-endian fields from a buffer; throws DecodeError when a field runs past the end (W2). */
export class ByteReader {
  readonly bytes: Uint8Array;
  offset: number;

  constructor(bytes: Uint8Array, offset = 0) {
    this.bytes = bytes;
    this.offset = offset;
  }

  get remaining(): number {
    return this.bytes.length - this.offset;
  }

  /** Skips `count` bytes and returns the offset of the first one. */
  skip(count: number): number {
    const at = this.offset;
    if (count < 0 || at + count > this.bytes.length) {
      throw new DecodeError(
        `a field of ${count} bytes at offset ${at} runs past the end of the data (${this.bytes.length} bytes)`,
      );
    }
    this.offset = at + count;
    return at;
  }

  u8(): number {
    return this.bytes[this.skip(1)];
  }
  u16(): number {
    const at = this.skip(2);
    return this.bytes[at] | (this.bytes[at + 1] << 8);
  }
  u32(): number {
    return u32At(this.bytes, this.skip(4));
  }
  u64(): bigint {
    return wordAt(this.bytes, this.skip(8)).getBigUint64(0, true);
  }
  i64(): bigint {
    return wordAt(this.bytes, this.skip(8)).getBigInt64(0, true);
  }
  f64(): number {
    return wordAt(this.bytes, this.skip(8)).getFloat64(0, true);
  }

  /** Reads a u64 that must be a safe integer: an index, a term, a count or a length. */
  safe(): number {
    const at = this.skip(8);
    const high = u32At(this.bytes, at + 4);
    if (high >= 0x200000) throw new DecodeError(`the number at offset ${at} is above 2^53`);
    return high * 2 ** 32 + u32At(this.bytes, at);
  }

  /** Returns `count` bytes, which share memory with the buffer. */
  take(count: number): Uint8Array {
    const at = this.skip(count);
    return this.bytes.subarray(at, at + count);
  }

  /** Reads a zero-terminated UTF-8 string that has no padding. */
  cstring(): string {
    const end = this.bytes.indexOf(0, this.offset);
    if (end < 0) throw new DecodeError(`the string at offset ${this.offset} has no NUL terminator`);
    const text = decoder.decode(this.bytes.subarray(this.offset, end));
    this.offset = end + 1;
    return text;
  }

  /** Reads a zero-terminated UTF-8 string whose length is padded to a multiple of 8 bytes (client-protocol.md §2). */
  text(): string {
    const start = this.offset;
    const text = this.cstring();
    this.offset = Math.min(this.bytes.length, start + pad8(this.offset - start));
    return text;
  }
}

function u32At(bytes: Uint8Array, at: number): number {
  return (bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16) | (bytes[at + 3] << 24)) >>> 0;
}

/** Up to this length, a loop writes ASCII text faster than TextEncoder does. */
const SHORT_TEXT = 24;
/** Up to this length, a loop copies bytes faster than making a view of them does. */
const SHORT_PART = 48;
/** Keeps the first 0 to 4 bytes of a little-endian word. */
const BYTE_MASKS = Int32Array.of(0, 0xff, 0xffff, 0xff_ffff, -1);

/** Size of the buffer that `ByteWriter.pooled` writers share. It is not freed while any of their output is in use. */
const POOL_BYTES = 8 * 1024;
/** Bytes that each `ByteWriter.pooled` writer gets at first. The latest one may take the rest of the shared buffer too. */
const POOLED_BYTES = 512;

const EMPTY = new Uint8Array(0);
const EMPTY_VIEW = viewOf(EMPTY);

let pool = new Uint8Array(POOL_BYTES);
let poolView = viewOf(pool);
let poolTaken = 0;

/** Appends little-endian fields to a buffer that grows by doubling. */
export class ByteWriter {
  #bytes: Uint8Array<ArrayBuffer>;
  #view: DataView;
  /** Offset at which this writer's bytes begin in `#bytes`; above 0 only if other writers share that buffer. */
  #start = 0;
  #end = 0;
  #limit: number;
  /** The last source of `#copyWords`, and a view of it. All texts of a result have the same one, SQLite's heap. */
  #source: Uint8Array = EMPTY;
  #sourceView = EMPTY_VIEW;

  constructor(capacity = 256) {
    this.#bytes = capacity === 0 ? EMPTY : new Uint8Array(capacity);
    this.#view = capacity === 0 ? EMPTY_VIEW : viewOf(this.#bytes);
    this.#limit = capacity;
  }

  /**
   * Returns a writer for a short message, backed by a buffer shared with other writers. Use it only for data that is
   * copied or sent soon: the result's `buffer` must not be transferred or kept for long.
   */
  static pooled(): ByteWriter {
    if (poolTaken + POOLED_BYTES > POOL_BYTES) {
      pool = new Uint8Array(POOL_BYTES);
      poolView = viewOf(pool);
      poolTaken = 0;
    }
    const writer = new ByteWriter(0);
    writer.#bytes = pool;
    writer.#view = poolView;
    writer.#start = poolTaken;
    writer.#end = poolTaken;
    poolTaken += POOLED_BYTES;
    writer.#limit = poolTaken;
    return writer;
  }

  get length(): number {
    return this.#end - this.#start;
  }

  get #isLastInPool(): boolean {
    return this.#bytes === pool && this.#limit === poolTaken;
  }

  /** Reserves `count` bytes and returns their offset. May replace `#bytes` and `#view`, so call this before reading them. */
  #reserve(count: number): number {
    if (this.#end + count > this.#limit) this.#grow(count);
    const at = this.#end;
    this.#end = at + count;
    return at;
  }

  /** Grows the buffer once for `count` more bytes, to avoid growing it in several steps. */
  expect(count: number): this {
    if (this.#end + count > this.#limit) this.#grow(count);
    return this;
  }

  #grow(count: number): void {
    if (this.#isLastInPool && this.#end + count <= POOL_BYTES) {
      poolTaken = POOL_BYTES;
      this.#limit = POOL_BYTES;
      return;
    }
    const { length } = this;
    // A large field is followed by small ones, for which the buffer would otherwise be doubled and copied at once.
    const needed = length + count + Math.floor(count / 64);
    const grown = new Uint8Array(Math.max((this.#limit - this.#start) * 2, needed));
    grown.set(this.#bytes.subarray(this.#start, this.#end));
    this.#bytes = grown;
    this.#view = viewOf(grown);
    this.#start = 0;
    this.#end = length;
    this.#limit = grown.length;
  }

  u8(value: number): this {
    const at = this.#reserve(1);
    this.#bytes[at] = value;
    return this;
  }
  u32(value: number): this {
    const at = this.#reserve(4);
    this.#view.setUint32(at, value, true);
    return this;
  }
  /** Writes a u64; a negative value in two's complement. */
  u64(value: bigint): this {
    const at = this.#reserve(8);
    this.#view.setBigUint64(at, value, true);
    return this;
  }
  /** Writes an SQL integer. Throws RangeError if it has more than 64 bits. */
  i64(value: bigint): this {
    if (BigInt.asIntN(64, value) === value) return this.u64(value);
    throw new RangeError(`${value} does not fit into a signed 64-bit integer`);
  }
  f64(value: number): this {
    const at = this.#reserve(8);
    this.#view.setFloat64(at, value, true);
    return this;
  }

  /** Writes a safe integer as a u64. */
  safe(value: number): this {
    const at = this.#reserve(8);
    this.#view.setUint32(at, value >>> 0, true);
    this.#view.setUint32(at + 4, Math.floor(value / 2 ** 32), true);
    return this;
  }

  raw(bytes: Uint8Array): this {
    const at = this.#reserve(bytes.length);
    this.#bytes.set(bytes, at);
    return this;
  }

  /** Writes a part of `source`, padded with zeroes to a multiple of 8 bytes. */
  padded(source: Uint8Array, start: number, length: number): this {
    const size = pad8(length);
    if (length > SHORT_PART)
      return this.raw(source.subarray(start, start + length)).zeros(size - length);
    const at = this.#reserve(size);
    const bytes = this.#bytes;
    // Copying words needs a view of the source, which pays off only if a long message has many parts of it.
    if (bytes !== pool && start > 0 && start + size <= source.length)
      this.#copyWords(source, start, length, at);
    else for (let i = 0; i < size; i++) bytes[at + i] = i < length ? source[start + i] : 0;
    return this;
  }

  /** Fills the buffer from `at` to its end with `length` bytes of `source`, and then zeroes. */
  #copyWords(source: Uint8Array, start: number, length: number, at: number): void {
    if (source !== this.#source) {
      this.#source = source;
      this.#sourceView = viewOf(source);
    }
    const size = this.#end - at;
    const from = this.#sourceView;
    const to = this.#view;
    for (let i = 0; i < size; i += 4) {
      const mask = BYTE_MASKS[Math.max(0, Math.min(4, length - i))];
      to.setInt32(at + i, from.getInt32(start + i, true) & mask, true);
    }
  }

  zeros(count: number): this {
    const at = this.#reserve(count);
    const bytes = this.#bytes;
    for (let i = at; i < at + count; i++) bytes[i] = 0;
    return this;
  }

  /** Writes UTF-8 without a length prefix, terminator or padding. Returns the number of bytes written. */
  utf8(text: string): number {
    const { length } = text;
    const at = this.#reserve(length);
    const bytes = this.#bytes;
    if (length <= SHORT_TEXT) {
      let i = 0;
      for (; i < length; i++) {
        const unit = text.charCodeAt(i);
        if (unit > 127) break;
        bytes[at + i] = unit;
      }
      if (i === length) return length;
    }
    const { read, written } = encoder.encodeInto(text, bytes.subarray(at, at + length));
    if (read === length) return written;
    // The text is not ASCII, so its UTF-8 is longer than the space reserved. Append the rest.
    this.#end = at + written;
    const rest = encoder.encode(text.slice(read));
    this.raw(rest);
    return written + rest.length;
  }

  /** Writes a zero-terminated UTF-8 string without padding. */
  cstring(text: string): this {
    this.utf8(text);
    return this.u8(0);
  }

  /** Writes a zero-terminated UTF-8 string, padded to a multiple of 8 bytes (client-protocol.md §2). */
  text(text: string): this {
    const length = this.utf8(text);
    return this.zeros(pad8(length + 1) - length);
  }

  /** Overwrites a u32 written earlier. */
  patchU32(at: number, value: number): this {
    this.#view.setUint32(this.#start + at, value, true);
    return this;
  }

  /** Returns what was written, sharing memory with the writer, which must not be used afterwards. */
  finish(): Uint8Array<ArrayBuffer> {
    // Give the unused space back to the pool for the next writer.
    if (this.#isLastInPool) poolTaken = pad8(this.#end);
    return this.#bytes.subarray(this.#start, this.#end);
  }

  /** Returns a copy of exact size in a buffer of its own, which may be transferred to another thread. */
  copy(): Uint8Array<ArrayBuffer> {
    return this.#bytes.slice(this.#start, this.#end);
  }
}

/** Below this length, letting `postMessage` copy bytes to another thread is cheaper than using shared memory. */
const SHARED_BYTES = 64 * 1024;

/**
 * Returns a copy of bytes for other threads. Long copies use shared memory, which `postMessage` does not copy again.
 * Avoid this for bulk data such as batch parameters: V8 does not count shared memory, so it frees it too late.
 */
export function copyToShare(bytes: Uint8Array): Uint8Array {
  if (bytes.length < SHARED_BYTES) return bytes.slice();
  const copy = new Uint8Array(new SharedArrayBuffer(bytes.length));
  copyBytes(bytes, copy);
  return copy;
}

/** Like `target.set(source, at)`, which copies shared memory word by word and takes four times as long. */
export function copyBytes(source: Uint8Array, target: Uint8Array, at = 0): void {
  Buffer.prototype.copy.call(source, target, at);
}

/** Returns the bytes of a buffer, or of a view of one, in memory of their own. */
export function copyOfBytes(source: ArrayBuffer | ArrayBufferView): Uint8Array {
  const bytes = ArrayBuffer.isView(source)
    ? new Uint8Array(source.buffer, source.byteOffset, source.byteLength)
    : new Uint8Array(source);
  return bytes.slice();
}

/** Rounds up to a multiple of 8. */
export function pad8(length: number): number {
  return Math.ceil(length / 8) * 8;
}

export function utf8(text: string): Uint8Array {
  return encoder.encode(text);
}

/** Text of UTF-8 bytes. An initial U+FEFF is kept (W7), and invalid sequences become U+FFFD. */
export function fromUtf8(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

export function viewOf({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, length);
}

export function totalLength(chunks: readonly Uint8Array[]): number {
  let length = 0;
  for (const chunk of chunks) length += chunk.length;
  return length;
}
