import { COLUMN_TYPE, SQLITE } from '../../common/base/index.ts';
import { type Pointer, TRANSIENT } from './sqlite-exports.ts';
import type { SqliteLibrary } from './sqlite-library.ts';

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

/** A query that an SQL function or virtual table runs on the connection that called it. Methods throw SqlError. */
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
    const code = this.#library.exports.sqlite3_step(this.#at);
    if (code !== SQLITE.ROW && code !== SQLITE.DONE) throw this.#error(code);
    return code === SQLITE.ROW;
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

  /** Returns the first column of the current row as an integer, without any fraction. */
  integer(): bigint {
    return this.#library.exports.sqlite3_column_int64(this.#at, 0);
  }

  /** Returns the first column of the current row to SQLite as the result of a function or virtual table. */
  answer(context: Pointer): void {
    const { exports } = this.#library;
    const at = this.#at;
    const type = exports.sqlite3_column_type(at, 0);
    if (type === COLUMN_TYPE.integer) exports.sqlite3_result_int64(context, this.integer());
    else if (type === COLUMN_TYPE.float) {
      exports.sqlite3_result_double(context, exports.sqlite3_column_double(at, 0));
    } else if (type === COLUMN_TYPE.text) {
      const text = exports.sqlite3_column_text(at, 0);
      exports.sqlite3_result_text(context, text, exports.sqlite3_column_bytes(at, 0), TRANSIENT);
    } else if (type === COLUMN_TYPE.blob) {
      const blob = exports.sqlite3_column_blob(at, 0);
      exports.sqlite3_result_blob(context, blob, exports.sqlite3_column_bytes(at, 0), TRANSIENT);
    }
  }
}
