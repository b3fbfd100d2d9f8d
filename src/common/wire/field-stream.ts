import { DecodeError } from '../base/index.ts';

const MEMORY_BYTES_MIN = 64;
/** A field that spans chunks is assembled in a buffer. The stream keeps that buffer for reuse up to this size. */
const MEMORY_BYTES_KEPT = 64 * 1024;
/** Growth factor of the buffer. It is large because each growth copies the data so far and blocks the thread. */
const GROWTH = 8;
/** Largest buffer that is saved for reuse by the next stream that has to assemble a long field. */
const SPARE_BYTES_MAX = 1024 * 1024;
const NO_BYTES = new Uint8Array(0);

/** One large buffer that all streams reuse, since allocating one per long field causes more garbage collections. */
let spare = NO_BYTES;

/**
 * Splits a stream that arrives in chunks of any size into fields of requested lengths. Memory grows with the bytes
 * actually received, never with what a length field announces (W3).
 */
export class FieldStream {
  readonly #firstBytes: number;
  #wantedBytes: number;
  #memory = NO_BYTES;
  /** Number of bytes received of the current, incomplete field. Only this class changes the value. */
  partialBytes = 0;

  /** `firstBytes`: length of the first field. */
  constructor(firstBytes: number) {
    this.#firstBytes = firstBytes;
    this.#wantedBytes = firstBytes;
  }

  /**
   * Calls `take` with each complete field. `take` returns the length of the next field, or 0 to stop, in which case the
   * next write starts over with the length given to the constructor. A field is a view of the chunk or of a reused
   * buffer, and valid only until the next call. Returns how many bytes of the chunk were consumed.
   */
  write(chunk: Uint8Array, take: (field: Uint8Array) => number): number {
    if (this.partialBytes === 0 && this.#memory.length > MEMORY_BYTES_KEPT) {
      if (this.#memory.length <= SPARE_BYTES_MAX) spare = this.#memory;
      this.#memory = NO_BYTES;
    }
    let at = 0;
    while (at < chunk.length) {
      const end = Math.min(chunk.length, at + this.#wantedBytes - this.partialBytes);
      let field = chunk.subarray(at, end);
      at = end;
      if (field.length < this.#wantedBytes) {
        this.#keep(field);
        if (this.partialBytes < this.#wantedBytes) break;
        field = this.#memory.subarray(0, this.partialBytes);
        this.partialBytes = 0;
      }
      this.#wantedBytes = take(field);
      if (this.#wantedBytes === 0) {
        this.#wantedBytes = this.#firstBytes;
        break;
      }
    }
    return at;
  }

  /** Turns a field just read, which is only a temporary view, into a buffer that the caller may keep. */
  own(field: Uint8Array): Uint8Array {
    const isAlone = field.buffer === this.#memory.buffer && field.length === this.#memory.length;
    if (!isAlone) return new Uint8Array(field);
    this.#memory = NO_BYTES;
    return field;
  }

  #keep(bytes: Uint8Array): void {
    const needed = this.partialBytes + bytes.length;
    if (needed > this.#memory.length) {
      const capacity = Math.max(MEMORY_BYTES_MIN, Math.min(this.#wantedBytes, needed * GROWTH));
      const isLong = capacity > MEMORY_BYTES_KEPT && capacity <= spare.length;
      const grown = isLong ? spare : new Uint8Array(capacity);
      if (isLong) spare = NO_BYTES;
      grown.set(this.#memory.subarray(0, this.partialBytes));
      this.#memory = grown;
    }
    this.#memory.set(bytes, this.partialBytes);
    this.partialBytes = needed;
  }
}

/** A generator that yields the length of each field it needs and receives that field, valid until the next yield. */
export type FieldParser<Result = void> = Generator<number, Result, Uint8Array>;

/** Feeds content that arrives in chunks of any size to a parser, which reads it sequentially as if it were complete. */
export class ParsedStream {
  readonly #name: string;
  readonly #parser: FieldParser;
  readonly #fields: FieldStream;
  #isComplete = false;

  /** `name` names the content in error messages. */
  constructor(name: string, parser: FieldParser) {
    this.#name = name;
    this.#parser = parser;
    this.#fields = new FieldStream(parser.next().value ?? 1);
  }

  /** Throws what the parser throws, and DecodeError on bytes after the end of the content. */
  write(chunk: Uint8Array): void {
    this.#fields.write(chunk, this.#take);
  }

  readonly #take = (field: Uint8Array): number => {
    if (this.#isComplete)
      throw new DecodeError(`${this.#name}: unexpected bytes after the end of the data`);
    const next = this.#parser.next(field);
    this.#isComplete = next.done === true;
    return next.value ?? 1;
  };

  /** Returns the field that the parser just received, in a buffer that the caller may keep (`FieldStream.own`). */
  own(field: Uint8Array): Uint8Array {
    return this.#fields.own(field);
  }

  /** Must be called after the last byte. Throws DecodeError when content is missing. */
  finish(): void {
    if (!this.#isComplete) throw new DecodeError(`${this.#name}: the data is truncated`);
  }
}
