import { COLUMN_TYPE, SQLITE, shortText, type Value } from '../../common/base/index.ts';
import { type Pointer, TRANSIENT } from './wasm/sqlite-exports.ts';
import { SCRATCH_BYTES, type SqliteLibrary } from './wasm/sqlite-library.ts';

/** The most UTF-8 bytes that a UTF-16 code unit takes. */
const BYTES_PER_UNIT = 3;

/** A compiled statement of an `OrdinaryFile`. An integer is a bigint only if a number cannot hold it. */
export class FileStatement {
  readonly #library: SqliteLibrary;
  readonly #at: Pointer;
  readonly #check: (code: number) => void;

  constructor(library: SqliteLibrary, at: Pointer, check: (code: number) => void) {
    this.#library = library;
    this.#at = at;
    this.#check = check;
  }

  /** Runs the statement to its end, and returns its rows. */
  run(values: readonly Value[]): Value[][] {
    const library = this.#library;
    for (let i = 0; i < values.length; i++) this.#check(this.#bind(i + 1, values[i]));
    const rows: Value[][] = [];
    while (library.step(this.#at) === SQLITE.ROW) rows.push(this.#row());
    this.#check(library.exports.sqlite3_reset(this.#at));
    return rows;
  }

  finalize(): void {
    this.#library.exports.sqlite3_finalize(this.#at);
  }

  #bind(index: number, value: Value): number {
    const library = this.#library;
    const { exports, scratch } = library;
    const at = this.#at;
    if (value === null) return exports.sqlite3_bind_null(at, index);
    if (typeof value === 'bigint') return exports.sqlite3_bind_int64(at, index, value);
    if (typeof value === 'number') {
      return Number.isSafeInteger(value) && !Object.is(value, -0)
        ? library.bindSafeInteger(at, index, value)
        : exports.sqlite3_bind_double(at, index, value);
    }
    if (typeof value !== 'string' || value.length * BYTES_PER_UNIT > SCRATCH_BYTES)
      return library.bindCopy(at, index, value);
    const bytes = library.buffer.write(value, scratch);
    return exports.sqlite3_bind_text(at, index, scratch, bytes, TRANSIENT);
  }

  #row(): Value[] {
    const row: Value[] = [];
    const count = this.#library.exports.sqlite3_column_count(this.#at);
    for (let column = 0; column < count; column++) row.push(this.#value(column));
    return row;
  }

  #value(column: number): Value {
    const library = this.#library;
    const { exports } = library;
    const at = this.#at;
    const type = exports.sqlite3_column_type(at, column);
    if (type === COLUMN_TYPE.null) return null;
    if (type === COLUMN_TYPE.float) return exports.sqlite3_column_double(at, column);
    if (type === COLUMN_TYPE.integer) {
      const number = library.columnDoubleOfInteger(at, column);
      return Number.isSafeInteger(number) ? number : exports.sqlite3_column_int64(at, column);
    }
    const start = exports.sqlite3_column_blob(at, column);
    const length = exports.sqlite3_column_bytes(at, column);
    if (type === COLUMN_TYPE.blob) return library.bytes.slice(start, start + length);
    return (
      shortText(library.bytes, start, length) ??
      library.buffer.toString('utf8', start, start + length)
    );
  }
}
