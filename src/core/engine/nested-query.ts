import { COLUMN_TYPE, SQLITE } from '../../common/base/index.ts';
import { type Pointer, STATUS_REPREPARE, TRANSIENT } from './wasm/sqlite-exports.ts';
import { SCRATCH_BYTES, type SqliteLibrary } from './wasm/sqlite-library.ts';

/** A failure inside a function or virtual table, which SQLite reports. */
export class SqlError extends Error {
  /** SQLite's result code. */
  readonly code: number;

  constructor(message: string, code: number = SQLITE.ERROR) {
    super(message);
    this.code = code;
  }
}

/** An SQLite connection as a pointer, with the SQLite instance that owns it. */
export type RawConnection = { readonly library: SqliteLibrary; readonly db: Pointer };

/** A value that a nested query can bind. A number must be a safe integer. */
export type Parameter = string | number | null;

/** A query that the engine runs itself, inside or around a statement of the connection. Methods throw SqlError. */
export class NestedQuery {
  readonly #at: Pointer;
  readonly #library: SqliteLibrary;
  readonly #db: Pointer;

  /** Compiles the query, and binds `values` to its parameters 1, 2, and so on. */
  constructor({ library, db }: RawConnection, sql: string, values: (string | Uint8Array)[]) {
    this.#library = library;
    this.#db = db;
    const code = library.prepare(db, sql);
    if (code !== SQLITE.OK) throw this.#error(code);
    this.#at = library.words[library.out >> 2];
    for (const [i, value] of values.entries()) {
      const bound = library.bindCopy(this.#at, i + 1, value);
      if (bound === SQLITE.OK) continue;
      const error = this.#error(bound);
      this.end();
      throw error;
    }
  }

  #error(code: number): SqlError {
    const { exports } = this.#library;
    return new SqlError(this.#library.text(exports.sqlite3_errmsg(this.#db)), code);
  }

  /** Whether there is another row. */
  step(): boolean {
    const code = this.#library.step(this.#at);
    if (code !== SQLITE.ROW && code !== SQLITE.DONE) throw this.#error(code);
    return code === SQLITE.ROW;
  }

  /** Runs the query to its end, and calls `onRow` for each row. The query can then run again. */
  run(onRow?: () => void): void {
    try {
      while (this.step()) onRow?.();
    } finally {
      this.#library.exports.sqlite3_reset(this.#at);
    }
  }

  /** Binds `values` to the parameters 1, 2, and so on. */
  bind(values: readonly Parameter[]): void {
    for (let i = 0; i < values.length; i++) this.#check(this.#bindOne(i + 1, values[i]));
  }

  #bindOne(index: number, value: Parameter): number {
    const library = this.#library;
    const { exports, scratch } = library;
    if (value === null) return exports.sqlite3_bind_null(this.#at, index);
    if (typeof value === 'number') return library.bindSafeInteger(this.#at, index, value);
    // UTF-8 has up to three bytes for each UTF-16 code unit.
    if (value.length * 3 > SCRATCH_BYTES) return library.bindCopy(this.#at, index, value);
    const bytes = library.buffer.write(value, scratch);
    return exports.sqlite3_bind_text(this.#at, index, scratch, bytes, TRANSIENT);
  }

  /** Binds a copy of an sqlite3_value. This build of SQLite does not export sqlite3_bind_value. */
  bindValue(index: number, value: Pointer): void {
    const { exports, scratch } = this.#library;
    const at = this.#at;
    const type = exports.sqlite3_value_type(value);
    if (type === COLUMN_TYPE.null) this.#check(exports.sqlite3_bind_null(at, index));
    else if (type === COLUMN_TYPE.integer) {
      this.#check(exports.sqlite3_bind_int64(at, index, exports.sqlite3_value_int64(value)));
    } else if (type === COLUMN_TYPE.float) {
      this.#check(exports.sqlite3_bind_double(at, index, exports.sqlite3_value_double(value)));
    } else {
      const bytes = exports.sqlite3_value_bytes(value);
      // An empty value has the null pointer, which would bind NULL.
      const content = bytes === 0 ? scratch : exports.sqlite3_value_blob(value);
      if (content === 0) throw new SqlError('out of memory', SQLITE.NOMEM);
      const bind = type === COLUMN_TYPE.text ? 'sqlite3_bind_text' : 'sqlite3_bind_blob';
      this.#check(exports[bind](at, index, content, bytes, TRANSIENT));
    }
  }

  #check(code: number): void {
    if (code !== SQLITE.OK) throw this.#error(code);
  }

  /** How often SQLite has recompiled the query because the schema had changed. */
  get compilation(): number {
    return this.#library.exports.sqlite3_stmt_status(this.#at, STATUS_REPREPARE, 0);
  }

  get columnCount(): number {
    return this.#library.exports.sqlite3_column_count(this.#at);
  }

  /** Returns a column of the current row as an sqlite3_value. */
  value(column: number): Pointer {
    return this.#library.exports.sqlite3_column_value(this.#at, column);
  }

  end(): void {
    this.#library.exports.sqlite3_finalize(this.#at);
  }

  /** Runs a query to its end, and returns the first column of all rows as texts. */
  static texts(connection: RawConnection, sql: string, ...values: string[]): string[] {
    const { library } = connection;
    const { exports } = library;
    const query = new NestedQuery(connection, sql, values);
    try {
      const texts: string[] = [];
      while (query.step()) texts.push(library.text(exports.sqlite3_column_text(query.#at, 0)));
      return texts;
    } finally {
      query.end();
    }
  }

  /** Returns a column of the current row as an integer, without any fraction. */
  integer(column = 0): bigint {
    return this.#library.exports.sqlite3_column_int64(this.#at, column);
  }

  /** Returns a column of the current row to SQLite as the result of a function or virtual table. */
  setResult(context: Pointer, column = 0): void {
    const { exports } = this.#library;
    const at = this.#at;
    const type = exports.sqlite3_column_type(at, column);
    if (type === COLUMN_TYPE.integer) exports.sqlite3_result_int64(context, this.integer(column));
    else if (type === COLUMN_TYPE.float) {
      exports.sqlite3_result_double(context, exports.sqlite3_column_double(at, column));
    } else if (type === COLUMN_TYPE.text) {
      const text = exports.sqlite3_column_text(at, column);
      exports.sqlite3_result_text(
        context,
        text,
        exports.sqlite3_column_bytes(at, column),
        TRANSIENT,
      );
    } else if (type === COLUMN_TYPE.blob) {
      const blob = exports.sqlite3_column_blob(at, column);
      exports.sqlite3_result_blob(
        context,
        blob,
        exports.sqlite3_column_bytes(at, column),
        TRANSIENT,
      );
    }
  }
}
