import { SQLITE } from '../../common/base/index.ts';
import { type RawConnection, SqlError } from './nested-query.ts';
import type { Pointer } from './sqlite-exports.ts';

/** Reads no row. SQLite recompiles it after any change of either schema, including a change that is rolled back. */
const PROBE = 'select 1 from main.sqlite_schema, temp.sqlite_schema limit 0';
/** SQLITE_STMTSTATUS_REPREPARE. */
const STATUS_REPREPARE = 5;

/** Lets SQLite tell whether the main or temporary schema of a connection has changed. Methods throw SqlError. */
export class SchemaProbe {
  readonly #connection: RawConnection;
  readonly #at: Pointer;

  constructor(connection: RawConnection) {
    const { library, db } = connection;
    this.#connection = connection;
    const code = library.prepare(db, PROBE);
    if (code !== SQLITE.OK) throw new SqlError('the schema cannot be read', code);
    this.#at = library.words[library.out >> 2];
  }

  /** Returns a number that has grown if a schema has changed since the last call. */
  look(): number {
    const { exports } = this.#connection.library;
    exports.sqlite3_step(this.#at);
    const code = exports.sqlite3_reset(this.#at);
    if (code !== SQLITE.OK) throw new SqlError('the schema cannot be read', code);
    return exports.sqlite3_stmt_status(this.#at, STATUS_REPREPARE, 0);
  }

  end(): void {
    this.#connection.library.exports.sqlite3_finalize(this.#at);
  }
}
