/** If haystack length × needle length is at most this, `Buffer.indexOf` is used: fast, but quadratic at worst. */
const PLAIN_STEPS = 2 ** 22;
/** A needle of at most this length is searched naively, which takes linear time however long the haystack is. */
const SHORT_BYTES = 16;
/** Number of positions tried in a loop before calling `Buffer.indexOf`, whose overhead hurts if matches are close. */
const NEAR_POSITIONS = 128;

/** A part of a buffer. Creating a view of it would take longer than searching a short string. */
export interface Range {
  readonly start: number;
  readonly length: number;
}

type Find = (from: number) => number;

export function viewOf(bytes: Buffer, { start, length }: Range): Buffer {
  return bytes.subarray(start, start + length);
}

/** Searches one range of a buffer for another. The time grows with the sum of both lengths, never with their product. */
export class ByteSearch {
  readonly #bytes: Buffer;
  readonly #haystack: Range;
  readonly #needle: Range;
  #findInViews: Find | undefined;

  /** The needle must not be empty. */
  constructor(bytes: Buffer, haystack: Range, needle: Range) {
    this.#bytes = bytes;
    this.#haystack = haystack;
    this.#needle = needle;
  }

  /** Returns the needle's first position in the haystack at or after `from`; -1 = none. */
  find(from: number): number {
    const bytes = this.#bytes;
    const { start } = this.#haystack;
    const { start: needle, length } = this.#needle;
    const positions = this.#haystack.length - length + 1;
    const far = length > SHORT_BYTES ? from : Math.min(positions, from + NEAR_POSITIONS);
    const first = bytes[needle];
    for (let at = start + from, end = start + far; at < end; at++) {
      if (bytes[at] !== first) continue;
      let matched = 1;
      while (matched < length && bytes[at + matched] === bytes[needle + matched]) matched++;
      if (matched === length) return at - start;
    }
    if (far >= positions) return -1;
    this.#findInViews ??= searchOf(viewOf(bytes, this.#haystack), viewOf(bytes, this.#needle));
    return this.#findInViews(far);
  }
}

/** Uses the platform's search if its worst case is harmless, and otherwise that of Knuth, Morris and Pratt. */
function searchOf(haystack: Buffer, needle: Buffer): Find {
  if (needle.length <= SHORT_BYTES || haystack.length * needle.length <= PLAIN_STEPS)
    return (from) => haystack.indexOf(needle, from);
  /** The KMP failure table: for each matched prefix, the length of its longest suffix that starts the needle. */
  const borders = new Int32Array(needle.length + 1);
  const extend = (matched: number, byte: number): number => {
    let length = matched;
    while (length > 0 && needle[length] !== byte) length = borders[length];
    return needle[length] === byte ? length + 1 : 0;
  };
  for (let i = 1; i < needle.length; i++) borders[i + 1] = extend(borders[i], needle[i]);
  return (from) => {
    for (let at = from, matched = 0; at < haystack.length; at++) {
      matched = extend(matched, haystack[at]);
      if (matched === needle.length) return at + 1 - matched;
    }
    return -1;
  };
}
