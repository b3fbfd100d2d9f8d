import { assert } from '../../base/index.ts';
import { type WasmProgram, wasmProgram } from '../../wasm/index.ts';
import { copyBytes, SPARE_BYTES } from './copy.ts';

/** Matches reach back at most this far. */
export const LZ4_WINDOW_BYTES = 65_536;
/** Hash width, chosen so the match table fits the CPU cache. 16 bits would save 1 % of output but be 10 % slower. */
const HASH_BITS = 14;
/** Size of the hash table of recent positions. An unused slot holds 0, which is too far back to ever match. */
const TABLE_BYTES = 4 << HASH_BITS;
const MATCH_BYTES_MIN = 4;
/** The format requires that the last 5 bytes are literals, and that no match starts in the last 12. */
const LAST_LITERALS = 5;
const MATCH_START_LIMIT = 12;
/** After every 2^6 positions without a match, the search skips one more byte, to pass incompressible data quickly. */
const SEARCHES_BITS = 6;

/** Returns code that tests whether at least `bytes` bytes of input remain at position `at`. */
const hasBytes = (at: string, bytes: number): string => `(>= sourceEnd (+ ${at} ${bytes}))`;
const putByte = (value: string): string => `(store8 out ${value}) (+= out 1)`;
/** Returns code that caps a length at 15, the largest value of a 4-bit length field in an LZ4 token byte. */
const half = (length: string): string => `(select ${length} 15 (< ${length} 15))`;

/** Code that writes the extra bytes of a length (the variable `rest`) too large for its 4 bits in the token byte. */
const PUT_REST = `
  (if (>= rest 15)
    (+= rest -15)
    (while (>= rest 255) ${putByte('255')} (+= rest -255))
    ${putByte('rest')})`;

/** Returns code that writes an LZ4 token byte and the literal bytes between the previous match and `end`. */
const putLiterals = (end: string, matchLength: string): string => `
  (set rest (- ${end} anchor))
  ${putByte(`(+ (<< ${half('rest')} 4) ${half(matchLength)})`)}
  ${PUT_REST}
  (set stop (+ out (- ${end} anchor)))
  ${copyBytes('anchor')}
  (set out stop)`;

const MATCH_LENGTH = `(- (- end position) ${MATCH_BYTES_MIN})`;

/** Extends the match at `position` in both directions, and writes it. */
const PUT_MATCH = `
  (set end (+ position ${MATCH_BYTES_MIN}))
  (while (& ${hasBytes('end', LAST_LITERALS + 8)} (equal64 (load64 end) (load64 (- end distance))))
    (+= end 8))
  (while (& ${hasBytes('end', LAST_LITERALS + 1)} (== (load8 end) (load8 (- end distance))))
    (+= end 1))
  (while (& (& (> position anchor) (> (- position distance) source))
            (== (load8 (- position 1)) (load8 (- (- position distance) 1))))
    (+= position -1))
  ${putLiterals('position', MATCH_LENGTH)}
  (store16 out distance)
  (+= out 2)
  (set rest ${MATCH_LENGTH})
  ${PUT_REST}
  (set position end)
  (set anchor end)
  (set searches ${1 << SEARCHES_BITS})`;

const HASH = `(>> (* (load32 position) 0x9e3779b1) ${32 - HASH_BITS})`;

/** Compresses one block greedily, and returns the end of the output. `anchor` is the end of the last match. */
const newProgram = wasmProgram({
  parameters: ['source', 'sourceEnd', 'out'],
  locals: ['anchor', 'position', 'searches', 'slot', 'distance', 'end', 'rest', 'stop'],
  source: `
    (set position source)
    (set anchor source)
    (set searches ${1 << SEARCHES_BITS})
    (while ${hasBytes('position', MATCH_START_LIMIT)}
      (set slot (<< ${HASH} 2))
      (set distance (- position (load32 slot)))
      (store32 slot position)
      (if-else (& (< distance ${LZ4_WINDOW_BYTES}) (== (load32 position) (load32 (- position distance))))
        (do ${PUT_MATCH})
        (do (+= position (>> searches ${SEARCHES_BITS})) (+= searches 1))))
    ${putLiterals('sourceEnd', '0')}
    out`,
});

/** Greatest size of a compressed block of `length` bytes. */
export function compressedBytesMax(length: number): number {
  return length + Math.floor(length / 255) + 16;
}

/** Compresses single blocks, in WebAssembly. */
export class Lz4BlockEncoder {
  /** Buffer for the data to compress. */
  readonly source: Uint8Array;
  readonly #table: Uint8Array;
  readonly #target: Uint8Array;
  readonly #run: WasmProgram['run'];

  /** `sourceBytes`: greatest length of a block before compression. */
  constructor(sourceBytes: number) {
    assert(TABLE_BYTES >= LZ4_WINDOW_BYTES, 'lz4: position 0 is within the window of the source');
    const targetAt = TABLE_BYTES + sourceBytes + SPARE_BYTES;
    const targetBytes = compressedBytesMax(sourceBytes) + SPARE_BYTES;
    const { memory, run } = newProgram(targetAt + targetBytes);
    this.#table = new Uint8Array(memory, 0, TABLE_BYTES);
    this.source = new Uint8Array(memory, TABLE_BYTES, sourceBytes);
    this.#target = new Uint8Array(memory, targetAt, targetBytes);
    this.#run = run;
  }

  /** Compresses the first `bytes` of the source. The next call reuses the memory of the result. */
  encode(bytes: number): Uint8Array {
    assert(bytes <= this.source.length, 'lz4: a block is too large');
    this.#table.fill(0);
    const start = this.#target.byteOffset;
    const end = this.#run(TABLE_BYTES, TABLE_BYTES + bytes, start);
    return this.#target.subarray(0, end - start);
  }

  /** Copies the first `bytes` of the input to the output buffer unchanged, for a block that does not compress. */
  copy(bytes: number): Uint8Array {
    this.#target.set(this.source.subarray(0, bytes));
    return this.#target.subarray(0, bytes);
  }
}
