const POLYNOMIAL = 0x04c11db7;
const SLICES = 16;
/** Minimum length for reading the data in 32-bit words. Below it, creating the DataView costs more than it saves. */
const WORDS_BYTES_MIN = 64;

/**
 * Lookup tables for slicing-by-16: TABLES[k * 256 + i] is the CRC of byte i followed by k zero bytes. Entries are
 * byte-swapped, so that data can be read as little-endian words. One flat array saves a bounds check.
 */
const TABLES = makeTables();

function makeTables(): Int32Array {
  const tables = new Int32Array(SLICES * 256);
  for (let i = 0; i < 256; i++) {
    let remainder = i << 24;
    for (let bit = 0; bit < 8; bit++) {
      remainder = remainder < 0 ? (remainder << 1) ^ POLYNOMIAL : remainder << 1;
    }
    tables[i] = reversed(remainder);
  }
  for (let k = 1; k < SLICES; k++) {
    for (let i = 0; i < 256; i++) {
      const previous = tables[(k - 1) * 256 + i];
      tables[k * 256 + i] = (previous >>> 8) ^ tables[previous & 255];
    }
  }
  return tables;
}

function reversed(word: number): number {
  return (word >>> 24) | ((word >>> 8) & 0xff00) | ((word & 0xff00) << 8) | (word << 24);
}

/**
 * CRC-32 of the log and of snapshot metadata (disk-format.md §2): polynomial 0x04C11DB7, most significant bit
 * first, no final inversion. Not zlib's. Pass the previous result as `start` to chain over several buffers.
 */
export function crc32(bytes: Uint8Array, start = 0): number {
  const t = TABLES;
  const length = bytes.length;
  let state = reversed(start);
  let i = 0;
  if (length >= WORDS_BYTES_MIN) {
    const words = new DataView(bytes.buffer, bytes.byteOffset, length);
    for (; i + 16 <= length; i += 16) {
      const a = words.getInt32(i, true) ^ state;
      const b = words.getInt32(i + 4, true);
      const c = words.getInt32(i + 8, true);
      const d = words.getInt32(i + 12, true);
      state =
        t[3840 + (a & 255)] ^
        t[3584 + ((a >>> 8) & 255)] ^
        t[3328 + ((a >>> 16) & 255)] ^
        t[3072 + (a >>> 24)] ^
        t[2816 + (b & 255)] ^
        t[2560 + ((b >>> 8) & 255)] ^
        t[2304 + ((b >>> 16) & 255)] ^
        t[2048 + (b >>> 24)] ^
        t[1792 + (c & 255)] ^
        t[1536 + ((c >>> 8) & 255)] ^
        t[1280 + ((c >>> 16) & 255)] ^
        t[1024 + (c >>> 24)] ^
        t[768 + (d & 255)] ^
        t[512 + ((d >>> 8) & 255)] ^
        t[256 + ((d >>> 16) & 255)] ^
        t[d >>> 24];
    }
  }
  for (; i < length; i++) state = (state >>> 8) ^ t[(state & 255) ^ bytes[i]];
  return reversed(state) >>> 0;
}

/** Returns the `crc32` of several buffers as if they were one. */
export function crc32All(chunks: readonly Uint8Array[]): number {
  let crc = 0;
  for (const chunk of chunks) crc = crc32(chunk, crc);
  return crc;
}
