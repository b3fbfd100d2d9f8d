const PRIME1 = 0x9e3779b1 | 0;
const PRIME2 = 0x85ebca77 | 0;
const PRIME3 = 0xc2b2ae3d | 0;
const PRIME4 = 0x27d4eb2f | 0;
const PRIME5 = 0x165667b1 | 0;
const STRIPE_BYTES = 16;

const BLOCK_BYTES = 4096;

function rotate(value: number, bits: number): number {
  return (value << bits) | (value >>> (32 - bits));
}

function round(accumulator: number, input: number): number {
  return Math.imul(rotate((accumulator + Math.imul(input, PRIME2)) | 0, 13), PRIME1);
}

function merge(a: number, b: number, c: number, d: number): number {
  return rotate(a, 1) + rotate(b, 7) + rotate(c, 12) + rotate(d, 18);
}

function avalanche(state: number): number {
  let hash = Math.imul(state ^ (state >>> 15), PRIME2);
  hash = Math.imul(hash ^ (hash >>> 13), PRIME3);
  return (hash ^ (hash >>> 16)) >>> 0;
}

/** xxHash with 32 bits and seed 0 over a stream of chunks: the checksum of LZ4 frames. */
export class XxHash32 {
  #a = (PRIME1 + PRIME2) | 0;
  #b = PRIME2;
  #c = 0;
  #d = -PRIME1 | 0;
  /** Input that is not hashed yet. It is copied here so that it can be read as aligned words, which is far faster. */
  readonly #block = new Uint8Array(BLOCK_BYTES);
  readonly #words = new Int32Array(this.#block.buffer);
  #blockBytes = 0;
  #totalBytes = 0;

  update(bytes: Uint8Array): this {
    this.#totalBytes += bytes.length;
    for (let at = 0; at < bytes.length;) {
      const part = bytes.subarray(at, at + BLOCK_BYTES - this.#blockBytes);
      this.#block.set(part, this.#blockBytes);
      this.#blockBytes += part.length;
      at += part.length;
      if (this.#blockBytes === BLOCK_BYTES) this.#hashStripes();
    }
    return this;
  }

  #hashStripes(): void {
    let [a, b, c, d] = [this.#a, this.#b, this.#c, this.#d];
    let at = 0;
    for (; 4 * at + STRIPE_BYTES <= this.#blockBytes; at += 4) {
      a = round(a, this.#words[at]);
      b = round(b, this.#words[at + 1]);
      c = round(c, this.#words[at + 2]);
      d = round(d, this.#words[at + 3]);
    }
    [this.#a, this.#b, this.#c, this.#d] = [a, b, c, d];
    this.#block.copyWithin(0, 4 * at, this.#blockBytes);
    this.#blockBytes -= 4 * at;
  }

  /** Returns the hash of everything so far; more may be added afterwards. */
  digest(): number {
    this.#hashStripes();
    let hash =
      this.#totalBytes >= STRIPE_BYTES ? merge(this.#a, this.#b, this.#c, this.#d) : PRIME5;
    // xxHash32 adds the total length of the input, modulo 2^32.
    hash = (hash + (this.#totalBytes % 2 ** 32)) | 0;
    let at = 0;
    for (; at + 4 <= this.#blockBytes; at += 4) {
      const mixed = (hash + Math.imul(this.#words[at / 4], PRIME3)) | 0;
      hash = Math.imul(rotate(mixed, 17), PRIME4);
    }
    for (; at < this.#blockBytes; at++) {
      hash = Math.imul(rotate((hash + Math.imul(this.#block[at], PRIME5)) | 0, 11), PRIME1);
    }
    return avalanche(hash);
  }
}

/** xxHash, 32 bits, of one buffer. */
export function xxhash32(bytes: Uint8Array): number {
  return new XxHash32().update(bytes).digest();
}

/** `xxhash32` of the words from `start` to `end`, a positive multiple of four. It neither allocates nor copies. */
export function xxhash32OfWords(words: Int32Array, start: number, end: number): number {
  let a = (PRIME1 + PRIME2) | 0;
  let b = PRIME2;
  let c = 0;
  let d = -PRIME1 | 0;
  for (let at = start; at < end; at += 4) {
    a = round(a, words[at]);
    b = round(b, words[at + 1]);
    c = round(c, words[at + 2]);
    d = round(d, words[at + 3]);
  }
  return avalanche((merge(a, b, c, d) + 4 * (end - start)) | 0);
}
