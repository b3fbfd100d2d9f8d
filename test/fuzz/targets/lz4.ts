import { fillRandom, type Random, randomBelow } from '../../../src/common/base/index.ts';
import { Lz4FrameDecoder, Lz4FrameEncoder, xxhash32 } from '../../../src/common/wire/index.ts';
import { Lz4BlockDecoder } from '../../../src/common/wire/lz4/block-decoder.ts';
import { Lz4BlockEncoder } from '../../../src/common/wire/lz4/block-encoder.ts';
import { decodeLz4Block } from '../../support/wire/plain-decoder.ts';
import { directories } from '../captures.ts';
import { concat } from '../mutate.ts';
import type { Target } from '../target.ts';
import { decoded, demand, inPieces, randomOf, same } from './check.ts';

/** The largest expansion of the format: one byte of a length stands for 255 bytes of content. */
const EXPANSION = 255;
const BLOCK_MAX = 4 * 1024 * 1024;
const CONTENT_MAX = 70_000;
const encoder = new Lz4BlockEncoder(CONTENT_MAX);
/** Noise is a little longer when it is compressed, and changes may add to that. */
const decoder = new Lz4BlockDecoder(2 * CONTENT_MAX, 2 * CONTENT_MAX);

export const lz4FrameTarget: Target = {
  name: 'lz4-frame',
  corpus(random) {
    const captured = directories().flatMap((files) =>
      [...files].flatMap(([name, bytes]) => (/^snapshot-[^.]*$/.test(name) ? [bytes] : [])),
    );
    return [...captured, ...contents(random).map(frameOf), linkedFrame()];
  },
  /** The checksum of the frame header. */
  repair(bytes) {
    const length = bytes.length > 4 && bytes[4] & 8 ? 10 : 2;
    if (bytes.length < 5 + length) return;
    bytes[4 + length] = (xxhash32(bytes.subarray(4, 4 + length)) >>> 8) & 255;
  },
  memory: (length) => ({
    atOnce: BLOCK_MAX + 256 * 1024 + 4 * length,
    total: 2 * BLOCK_MAX + 512 * 1024 + 64 * length,
  }),
  run(bytes) {
    const random = randomOf(bytes);
    const whole = decompress((take) => take(bytes));
    same(
      decompress((take) => inPieces(bytes, random, take)),
      whole,
      'the same frame cut elsewhere',
    );
    demand(whole.bytes <= EXPANSION * bytes.length, 'more content than the format allows');
  },
};

export const lz4BlockTarget: Target = {
  name: 'lz4-block',
  corpus: (random) => contents(random).map((content) => compressed(content)),
  memory: (length) => ({ atOnce: 1024 * 1024 + 4 * length, total: 4 * 1024 * 1024 + 64 * length }),
  run(bytes) {
    const random = randomOf(bytes);
    const at = randomBelow(random, 64);
    const limit = at + randomBelow(random, CONTENT_MAX);
    const plain = new Uint8Array(limit);
    const { target } = decoder;
    for (let i = 0; i < at; i++) target[i] = plain[i] = 7;
    const end = decoded(() => decodeLz4Block(bytes, plain, at, 0, limit));
    const block = bytes.subarray(0, 2 * CONTENT_MAX);
    demand(decoded(() => decoder.decode(block, at, limit)) === end, 'another end');
    if (end === undefined) return;
    const content = target.slice(at, end);
    same(target.slice(0, end), plain.subarray(0, end), 'decompressed by both decoders');
    encoder.source.set(content);
    const length = decoder.decode(encoder.encode(content.length), 0, content.length);
    same(target.slice(0, length), content, 'compressed and decompressed');
  },
};

function compressed(content: Uint8Array): Uint8Array {
  encoder.source.set(content);
  return encoder.encode(content.length).slice();
}

function decompress(feed: (take: (piece: Uint8Array) => void) => void) {
  const decoder = new Lz4FrameDecoder();
  const found = { bytes: 0, sum: 0, done: false };
  decoded(() => {
    feed((piece) =>
      decoder.write(piece, (content) => {
        found.bytes += content.length;
        found.sum = (Math.imul(found.sum, 31) + content[0] + content[content.length - 1]) | 0;
      }),
    );
    decoder.finish();
    found.done = true;
  });
  return found;
}

function contents(random: Random): Uint8Array[] {
  return [0, 1, 12, 13, 100, 5_000, CONTENT_MAX].flatMap((length) => {
    const noise = new Uint8Array(length);
    fillRandom(random, noise);
    const text = Uint8Array.from(noise, (byte) => 97 + (byte % 3));
    return [new Uint8Array(length), noise, text];
  });
}

export function frameOf(content: Uint8Array): Uint8Array {
  const encoder = new Lz4FrameEncoder(content.length);
  return concat([...encoder.write(content), ...encoder.finish()]);
}

/** Linked blocks without content size, which our encoder never writes: the second refers to the first. */
function linkedFrame(): Uint8Array {
  const descriptor = Uint8Array.of(0x40, 0x40);
  const check = (xxhash32(descriptor) >>> 8) & 255;
  const first = [0x50, 97, 98, 99, 100, 101];
  const second = [0x11, 102, 5, 0, 0x50, 1, 2, 3, 4, 5];
  return Uint8Array.of(
    4,
    0x22,
    0x4d,
    0x18,
    ...descriptor,
    check,
    first.length,
    0,
    0,
    0,
    ...first,
    second.length,
    0,
    0,
    0,
    ...second,
    0,
    0,
    0,
    0,
  );
}
