import { limitNamed, SQLITE } from '../../../common/base/index.ts';
import type { Keeps } from '../authorizer.ts';
import type { Share } from '../budgets/connection-shares.ts';
import type { RawConnection } from '../nested-query.ts';
import { sqliteError } from '../wasm/sqlite-library.ts';

const DBSTATUS_SCHEMA_USED = 2;
/** About what SQLite allocates for a savepoint, besides its name. */
const SAVEPOINT_BYTES = 64;
/** This much does not count, so that ordinary savepoints work even when others have used up the limit. */
const UNCOUNTED_BYTES = 64 * 1024;

interface KeepingStatement {
  readonly sql: string;
  readonly keeps: Keeps;
}

/**
 * Bounds the memory that one connection keeps between statements: its savepoints, and its parsed temporary
 * schemas (E12). The size of a definition is known only afterwards, so it is the next one that is refused.
 */
export class KeptMemory {
  readonly #connection: RawConnection;
  readonly #share: Share;
  /** SQLite measures only all schemas together, so their size before the first temporary object is subtracted. */
  #mainSchemaBytes: number | undefined;
  #schemaBytes = 0;
  /** What definitions have added to the heap since they were last measured, which takes long beside a large main schema. */
  #unmeasuredBytes = 0;
  #heapBytesBefore = 0;
  /** All savepoints of the open transaction, since SQLite does not tell how many a RELEASE ends. */
  #savepointBytes = 0;

  constructor(connection: RawConnection, share: Share) {
    this.#connection = connection;
    this.#share = share;
  }

  /** Throws SQLITE_NOMEM if the statement adds to what the connection keeps, and that is too much already. */
  before({ keeps, sql }: KeepingStatement): void {
    if (keeps === 'nothing') return;
    if (keeps === 'savepoint') this.#savepointBytes += SAVEPOINT_BYTES + sql.length;
    else if (this.#mainSchemaBytes === undefined || this.#schemaBytes > UNCOUNTED_BYTES)
      this.#schemaBytes = this.#measureSchemas();
    this.#heapBytesBefore = this.#connection.library.usedBytes;
    this.#hold();
    const allowed = this.#share.allowed();
    if (keeps === 'fewer objects' || this.#share.held <= allowed) return;
    throw sqliteError(
      SQLITE.NOMEM,
      `out of memory: the temporary schema and savepoints of this connection need more than its share, ${allowed} of ` +
        `${this.#share.limit.bytes} bytes (${limitNamed('statementMemoryBytes')}). ` +
        'Drop temporary tables, views and triggers, close connections that have them, commit sooner, or raise the limit',
    );
  }

  after({ keeps }: KeepingStatement): void {
    const { library, db } = this.#connection;
    if (keeps === 'more objects')
      this.#unmeasuredBytes += Math.max(0, library.usedBytes - this.#heapBytesBefore);
    if (this.#unmeasuredBytes > UNCOUNTED_BYTES) {
      // After a failure, SQLite may have discarded the schemas until it next needs them.
      this.#schemaBytes = Math.max(this.#schemaBytes, this.#measureSchemas());
      this.#hold();
    }
    if (this.#savepointBytes > 0 && library.exports.sqlite3_get_autocommit(db) !== 0) {
      this.#savepointBytes = 0;
      this.#hold();
    }
  }

  close(): void {
    this.#share.hold(0);
  }

  #hold(): void {
    this.#share.hold(Math.max(0, this.#schemaBytes + this.#savepointBytes - UNCOUNTED_BYTES));
  }

  #measureSchemas(): number {
    const { library, db } = this.#connection;
    library.exports.sqlite3_db_status(db, DBSTATUS_SCHEMA_USED, library.out, library.out + 4, 0);
    const bytes = library.words[library.out >> 2];
    this.#mainSchemaBytes ??= bytes;
    this.#unmeasuredBytes = 0;
    return Math.max(0, bytes - this.#mainSchemaBytes);
  }
}
