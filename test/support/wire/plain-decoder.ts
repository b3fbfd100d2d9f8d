import { DecodeError } from '../../../src/common/base/index.ts';

const MATCH_BYTES_MIN = 4;
/** Below this, copying byte by byte is faster than a call. */
const SHORT_COPY_BYTES = 32;

/**
 * Decompresses one block into `target` from `at` and returns the end, to compare `Lz4BlockDecoder` with. Matches may
 * reach back to `base`, but no further, and nothing is written from `limit` on. Throws DecodeError.
 */
export function decodeLz4Block(
  source: Uint8Array,
  target: Uint8Array,
  at: number,
  base: number,
  limit: number,
): number {
  const sourceEnd = source.length;
  let position = 0;
  let out = at;
  for (;;) {
    if (position >= sourceEnd) throw new DecodeError('lz4: a block ends without literals');
    const token = source[position++];
    let length = token >> 4;
    if (length === 15) {
      let byte: number;
      do {
        if (position >= sourceEnd) throw new DecodeError('lz4: a literal length is cut off');
        byte = source[position++];
        length += byte;
      } while (byte === 255);
    }
    if (length > sourceEnd - position) throw new DecodeError('lz4: literals are cut off');
    if (length > limit - out) throw new DecodeError('lz4: a block is larger than allowed');
    if (length < SHORT_COPY_BYTES) {
      for (let i = 0; i < length; i++) target[out + i] = source[position + i];
    } else {
      target.set(source.subarray(position, position + length), out);
    }
    position += length;
    out += length;
    if (position === sourceEnd) return out;

    if (sourceEnd - position < 2) throw new DecodeError('lz4: an offset is cut off');
    const distance = source[position] | (source[position + 1] << 8);
    position += 2;
    let match = (token & 15) + MATCH_BYTES_MIN;
    if (match === 15 + MATCH_BYTES_MIN) {
      let byte: number;
      do {
        if (position >= sourceEnd) throw new DecodeError('lz4: a match length is cut off');
        byte = source[position++];
        match += byte;
      } while (byte === 255);
    }
    if (distance === 0 || distance > out - base) throw new DecodeError('lz4: a bad offset');
    if (match > limit - out) throw new DecodeError('lz4: a block is larger than allowed');
    const from = out - distance;
    if (distance >= match && match >= SHORT_COPY_BYTES) {
      target.copyWithin(out, from, from + match);
    } else {
      for (let i = 0; i < match; i++) target[out + i] = target[from + i];
    }
    out += match;
  }
}
