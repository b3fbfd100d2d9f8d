import { assert, DecodeError } from '../../base/index.ts';
import { type WasmProgram, wasmProgram } from '../../wasm/index.ts';
import { copyBytes, copyWords, SPARE_BYTES } from './copy.ts';

/** Code that reads the extra bytes of a literal or match length that exceeds its 4 bits in the LZ4 token byte. */
const REST_OF_LENGTH = `
  (do-while (== byte 255)
    (if (>= source sourceEnd) (return -1))
    (set byte (load8 source))
    (+= source 1)
    (+= length byte))`;

const LITERALS = `
  (set length (>> token 4))
  (if (== length 15) ${REST_OF_LENGTH})
  (if (> length (- sourceEnd source)) (return -1))
  (if (> length (- limit out)) (return -1))
  (set stop (+ out length))
  (set origin source)
  ${copyBytes('origin')}
  (set out stop)
  (+= source length)`;

const MATCH = `
  (if (< (- sourceEnd source) 2) (return -1))
  (set distance (load16 source))
  (+= source 2)
  (set length (+ (& token 15) 4))
  (if (== length 19) ${REST_OF_LENGTH})
  (if (== distance 0) (return -1))
  (if (> distance (- out base)) (return -1))
  (if (> length (- limit out)) (return -1))
  (set stop (+ out length))
  (set origin (- out distance))
  ; A match may overlap its own copy. Then it is copied byte by byte.
  (if-else (< distance 8)
    (do-while (< out stop) (store8 out (load8 origin)) (+= out 1) (+= origin 1))
    ${copyWords('origin')})
  (set out stop)`;

/** Decodes one block. Returns the address after the decoded bytes, or -1 if the block is malformed. */
const newProgram = wasmProgram({
  parameters: ['source', 'sourceEnd', 'out', 'base', 'limit'],
  locals: ['token', 'length', 'byte', 'distance', 'origin', 'stop'],
  source: `
    (do-while 1
      (if (>= source sourceEnd) (return -1))
      (set token (load8 source))
      (+= source 1)
      ${LITERALS}
      (if (== source sourceEnd) (return out))
      ${MATCH})
    -1`,
});

/** Decompresses single blocks, in WebAssembly. */
export class Lz4BlockDecoder {
  /** Output buffer for decoded blocks. Matches may refer back as far as its beginning. */
  readonly target: Uint8Array;
  readonly #source: Uint8Array;
  readonly #run: WasmProgram['run'];

  /** `sourceBytes`: size of the largest compressed block. `targetBytes`: size of the output buffer. */
  constructor(sourceBytes: number, targetBytes: number) {
    const sourceAt = targetBytes + SPARE_BYTES;
    const { memory, run } = newProgram(sourceAt + sourceBytes + SPARE_BYTES);
    this.target = new Uint8Array(memory, 0, targetBytes);
    this.#source = new Uint8Array(memory, sourceAt, sourceBytes);
    this.#run = run;
  }

  /** Decodes a block into `target`, from `at` up to at most `limit`. Returns the end offset. Throws DecodeError. */
  decode(block: Uint8Array, at: number, limit: number): number {
    assert(limit <= this.target.length, 'lz4: the output limit is beyond the end of the buffer');
    this.#source.set(block);
    const start = this.#source.byteOffset;
    const end = this.#run(start, start + block.length, at, 0, limit);
    if (end < 0) throw new DecodeError('lz4: a block is damaged, or larger than allowed');
    return end;
  }
}
