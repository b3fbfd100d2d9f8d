import { DecodeError, PAGE_SIZE_BYTES } from '../../base/index.ts';

// The steps of a delta build new pages from the old contents of the same pages (log-format-2.md). Both lie in one
// window, the old pages first. Each step appends literal bytes, and then a copy of earlier bytes of the window.

const PAGE_WORDS = PAGE_SIZE_BYTES / 4;
/** With fewer changed words than this, a search for moved bytes costs more time than the few saved bytes are worth. */
const SEARCHED_WORDS_MIN = 48;
/** A page with fewer changed words than this has lost no cells that another page could have received. */
const INDEXED_WORDS_MIN = 24;
/** Shortest copies that pay for their step: of bytes that stayed in place, and of bytes that moved. */
const KEPT_BYTES_MIN = 4;
const MOVED_BYTES_MIN = 6;
/** A run of unchanged bytes of this length is taken without looking for a longer copy. */
const KEPT_BYTES_ENOUGH = 16;
const HASH_BITS_MIN = 11;
const HASH_BITS_MAX = 16;
const NUMBER_BYTES_MAX = 5;

/** A position in the bytes of a delta. Its numbers are below 2^31, with 7 bits in each byte, the lowest first. */
export class DeltaCursor {
  readonly bytes: Uint8Array;
  at: number;

  constructor(bytes: Uint8Array, at: number) {
    this.bytes = bytes;
    this.at = at;
  }

  write(value: number): void {
    let rest = value;
    for (; rest > 127; rest >>>= 7) this.bytes[this.at++] = rest | 128;
    this.bytes[this.at++] = rest;
  }

  /** Throws DecodeError. */
  read(): number {
    let value = 0;
    for (let bits = 0; this.at < this.bytes.length; bits += 7) {
      const byte = this.bytes[this.at++];
      if (bits === 28 && byte > 7) break;
      value |= (byte & 127) << bits;
      if (byte < 128) return value;
    }
    throw malformedDelta();
  }
}

export function malformedDelta(): DecodeError {
  return new DecodeError('a log entry has a malformed delta');
}

/** Memory for the old and the new pages of one delta. In its methods, `half` is the size of either, in bytes. */
export class DeltaWindow {
  readonly bytes: Uint8Array;
  readonly words: Int32Array;
  /** A view of each page, since making one takes as long as copying the page. */
  readonly pages: readonly Uint8Array[];
  readonly #view: DataView;
  /** For each hash of six bytes, where in the window they were last seen. */
  readonly #positions: Int32Array;
  /** For each page, how many of its words have changed. Counting stops where more would decide nothing. */
  readonly #changedWords: Int32Array;
  #hashShift = 0;

  constructor(pagesMax: number) {
    const buffer = new ArrayBuffer(2 * pagesMax * PAGE_SIZE_BYTES);
    this.bytes = new Uint8Array(buffer);
    this.words = new Int32Array(buffer);
    this.#view = new DataView(buffer);
    this.pages = Array.from(
      { length: 2 * pagesMax },
      (_, i) => new Uint8Array(buffer, i * PAGE_SIZE_BYTES, PAGE_SIZE_BYTES),
    );
    this.#positions = new Int32Array(1 << hashBitsFor(pagesMax));
    this.#changedWords = new Int32Array(pagesMax);
  }

  /** Writes the steps from the old pages to the new ones. Returns false if they would reach beyond `limit`. */
  writeSteps(half: number, out: DeltaCursor, limit: number): boolean {
    const { bytes } = this;
    const end = 2 * half;
    const searches = this.#indexOldPages(half);
    let literal = half;
    let at = half;
    while (literal < end) {
      let from = at - half;
      let length = this.#equalBytes(from, at, end);
      if (length < KEPT_BYTES_MIN) length = 0;
      if (searches && length < KEPT_BYTES_ENOUGH && at + MOVED_BYTES_MIN <= end) {
        const hash = this.#hashAt(at);
        const seen = this.#positions[hash];
        const moved = this.#equalBytes(seen, at, end);
        // The distance of a move takes about two bytes more.
        if (moved >= MOVED_BYTES_MIN && moved > length + 2) {
          from = seen;
          length = moved;
        } else if (at - seen >= MOVED_BYTES_MIN) {
          // A closer position stays, or a run of equal bytes would never have a source that is long enough.
          this.#positions[hash] = at;
        }
      }
      if (length === 0 && at < end) {
        // Hurry through incompressible data. The stride is odd, because only even positions are indexed.
        at = Math.min(end, at + (Math.min((at - literal) >> 5, 62) | 1));
        continue;
      }
      while (at > literal && from > 0 && from + length < at && bytes[from - 1] === bytes[at - 1]) {
        from--;
        at--;
        length++;
      }
      if (out.at + at - literal + 3 * NUMBER_BYTES_MAX > limit) return false;
      out.write(at - literal);
      copyBytes(bytes, literal, out.bytes, out.at, at - literal);
      out.at += at - literal;
      const shift = from - (at - half);
      out.write(2 * length + (shift === 0 ? 0 : 1));
      if (shift !== 0) out.write((shift << 1) ^ (shift >> 31));
      at += length;
      literal = at;
    }
    return true;
  }

  /** Builds the new pages. Throws DecodeError. */
  applySteps(half: number, steps: DeltaCursor): void {
    const { bytes } = this;
    const end = 2 * half;
    let at = half;
    while (at < end) {
      const literals = steps.read();
      if (literals > end - at || literals > steps.bytes.length - steps.at) throw malformedDelta();
      copyBytes(steps.bytes, steps.at, bytes, at, literals);
      steps.at += literals;
      at += literals;
      const copy = steps.read();
      const length = copy >>> 1;
      const shift = (copy & 1) === 0 ? 0 : steps.read();
      const from = at - half + ((shift >>> 1) ^ -(shift & 1));
      if (from < 0 || from + length > at || length > end - at) throw malformedDelta();
      bytes.copyWithin(at, from, from + length);
      at += length;
    }
  }

  /** Prepares the search for moved bytes. Returns false if so little has changed that it does not pay. */
  #indexOldPages(half: number): boolean {
    const { words } = this;
    const count = half / PAGE_SIZE_BYTES;
    const halfWords = half >> 2;
    let total = 0;
    for (let page = 0; page < count; page++) {
      let changed = 0;
      const end = (page + 1) * PAGE_WORDS;
      for (let i = page * PAGE_WORDS; i < end && changed < SEARCHED_WORDS_MIN; i++) {
        if (words[i] !== words[i + halfWords]) changed++;
      }
      this.#changedWords[page] = changed;
      total += changed;
    }
    if (total < SEARCHED_WORDS_MIN) return false;
    const bits = hashBitsFor(count);
    this.#hashShift = 32 - bits;
    // Positions of earlier deltas would do no harm, but the same pages must always give the same bytes.
    this.#positions.fill(0, 0, 1 << bits);
    for (let page = 0; page < count; page++) {
      if (this.#changedWords[page] >= INDEXED_WORDS_MIN) this.#indexPage(page);
    }
    return true;
  }

  #indexPage(page: number): void {
    const { words } = this;
    const positions = this.#positions;
    const end = (page + 1) * PAGE_WORDS;
    for (let i = page * PAGE_WORDS; i < end; i++) {
      if (words[i] === 0) continue;
      positions[this.#hashAt(4 * i)] = 4 * i;
      positions[this.#hashAt(4 * i + 2)] = 4 * i + 2;
    }
  }

  #hashAt(at: number): number {
    const view = this.#view;
    const mixed = view.getInt32(at, true) ^ Math.imul(view.getUint16(at + 4, true), 0x85ebca6b);
    return Math.imul(mixed, 0x9e3779b1) >>> this.#hashShift;
  }

  /** Length of the longest copy from `from` to `at`. A copy never overlaps its source. */
  #equalBytes(from: number, at: number, end: number): number {
    const { bytes } = this;
    const view = this.#view;
    const most = Math.min(end - at, at - from);
    let n = 0;
    while (n + 4 <= most && view.getInt32(from + n, true) === view.getInt32(at + n, true)) n += 4;
    while (n < most && bytes[from + n] === bytes[at + n]) n++;
    return n;
  }
}

function hashBitsFor(pages: number): number {
  return Math.min(HASH_BITS_MAX, HASH_BITS_MIN + 32 - Math.clz32(pages));
}

/** Most literals are a few bytes, for which a loop is faster than making a view. */
function copyBytes(
  source: Uint8Array,
  from: number,
  target: Uint8Array,
  to: number,
  length: number,
): void {
  if (length > 64) target.set(source.subarray(from, from + length), to);
  else for (let i = 0; i < length; i++) target[to + i] = source[from + i];
}
