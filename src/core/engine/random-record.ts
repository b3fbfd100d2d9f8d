import { ByteWriter } from '../../common/base/index.ts';
import { FUNCTION, LIMIT_LENGTH, type Pointer, TRANSIENT } from './wasm/sqlite-exports.ts';
import type { SqlFunction, SqliteLibrary } from './wasm/sqlite-library.ts';

/** The random bytes of one run of a statement, so that another run can get the same. */
export class RandomRecord {
  #earlier: Uint8Array;
  #drawn: ByteWriter | undefined;

  /** `earlier` are the bytes of an earlier run, which are used first. */
  constructor(earlier: Uint8Array) {
    this.#earlier = earlier;
  }

  /** The bytes that did not come from an earlier run; undefined = none. */
  get drawn(): Uint8Array | undefined {
    return this.#drawn?.finish();
  }

  /** Replaces fresh bytes by earlier ones, and records them if there are no more of those. */
  pass(fresh: Uint8Array): void {
    if (this.#earlier.length >= fresh.length) {
      fresh.set(this.#earlier.subarray(0, fresh.length));
      this.#earlier = this.#earlier.subarray(fresh.length);
    } else {
      this.#drawn ??= new ByteWriter(fresh.length);
      this.#drawn.raw(fresh);
    }
  }
}

/** Returns versions of random() and randomblob() that pass SQLite's random bytes through the connection's record. */
export function randomFunctions(
  library: SqliteLibrary,
  recordOf: (db: Pointer) => RandomRecord | undefined,
): SqlFunction[] {
  const { exports } = library;
  const draw = (context: Pointer, count: number, answer: (at: Pointer) => void): void => {
    const at = exports.sqlite3_malloc(count);
    if (at === 0) {
      exports.sqlite3_result_error_nomem(context);
      return;
    }
    exports.sqlite3_randomness(count, at);
    recordOf(exports.sqlite3_user_data(context))?.pass(library.bytes.subarray(at, at + count));
    answer(at);
    exports.sqlite3_free(at);
  };
  const random = (context: Pointer): void =>
    draw(context, 8, (at) => {
      const value = library.buffer.readBigInt64LE(at);
      // SQLite's random() never returns the least integer, whose abs() would overflow.
      exports.sqlite3_result_int64(context, value < 0n ? -BigInt.asUintN(63, value) : value);
    });
  const randomBlob = (context: Pointer, values: number): void => {
    const count = Math.max(1, Number(exports.sqlite3_value_int64(library.words[values])));
    const lengthMax = exports.sqlite3_limit(exports.sqlite3_user_data(context), LIMIT_LENGTH, -1);
    if (count > lengthMax) exports.sqlite3_result_error_toobig(context);
    else draw(context, count, (at) => exports.sqlite3_result_blob(context, at, count, TRANSIENT));
  };
  return [
    library.sqlFunction('random', 0, FUNCTION.innocuous, random),
    library.sqlFunction('randomblob', 1, FUNCTION.innocuous, randomBlob),
  ];
}
