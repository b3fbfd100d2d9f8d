// SQLite as it is, in memory, with the settings that a connection of a cluster begins with.
import sqliteAsItIs, { type Database, type Sqlite3Static } from '@sqlite.org/sqlite-wasm';

export interface Result {
  readonly columns: readonly string[];
  /** Values in the order of `columns`. */
  readonly rows: readonly (readonly unknown[])[];
  readonly rowsAffected: number;
}

let library: Sqlite3Static | undefined;

/** Loads SQLite. To be awaited before the first `PlainSqlite`. */
export async function loadSqlite(): Promise<void> {
  library ??= await sqliteAsItIs();
  // Else it writes each error to the console, too.
  library.config.warn = () => undefined;
}

const KEYS = /^pragma foreign_keys = (?:(off|0)|on)$/;
const CHANGES = /^\s*(?:insert|update|delete|replace)\b/i;

/**
 * One connection, for as long as it is needed. In one thing it is as a cluster and not as SQLite: within a transaction that asks for no foreign keys,
 * DROP TABLE leaves the rows of other tables alone.
 */
export class PlainSqlite {
  readonly #database: Database;
  #isAskedForNoKeys = false;
  readonly #sparesOthers: boolean;

  /** `sparesOthers`: DROP TABLE always does. */
  constructor(sparesOthers = false) {
    this.#sparesOthers = sparesOthers;
    if (library === undefined) throw new Error('loadSqlite() comes first');
    this.#database = new library.oo1.DB(':memory:', 'c');
    this.#database.exec('pragma foreign_keys = on');
  }

  get inTransaction(): boolean {
    return library?.capi.sqlite3_get_autocommit(this.#database) === 0;
  }

  /** Throws the error of SQLite. */
  run(sql: string): Result {
    const keys = KEYS.exec(sql);
    if (keys !== null) this.#isAskedForNoKeys = keys[1] !== undefined;
    if (!this.inTransaction) this.#isAskedForNoKeys = false;
    const spares = this.#sparesOthers || this.#isAskedForNoKeys;
    if (!spares || !sql.startsWith('drop table')) return this.#run(sql);
    const { rows } = this.#run('pragma foreign_keys');
    if (rows[0]?.[0] === 0) return this.#run(sql);
    this.#heedKeys(false);
    try {
      return this.#run(sql);
    } finally {
      this.#heedKeys(true);
    }
  }

  #heedKeys(isHeeded: boolean): void {
    const { capi } = library ?? {};
    capi?.sqlite3_db_config(this.#database, capi.SQLITE_DBCONFIG_ENABLE_FKEY, isHeeded ? 1 : 0, 0);
  }

  #run(sql: string): Result {
    const columns: string[] = [];
    const rows = this.#database.exec({
      sql,
      rowMode: 'array',
      columnNames: columns,
      returnValue: 'resultRows',
    });
    return { columns, rows, rowsAffected: CHANGES.test(sql) ? this.#database.changes() : 0 };
  }

  /** As `run`, but a statement that fails leaves nothing behind. */
  runWhole(sql: string): Result {
    if (!CHANGES.test(sql)) return this.run(sql);
    this.run('savepoint whole');
    try {
      const result = this.run(sql);
      this.run('release whole');
      return result;
    } catch (error) {
      // It has ended the transaction itself.
      if (this.inTransaction) this.#database.exec('rollback to whole; release whole');
      throw error;
    }
  }

  close(): void {
    this.#database.close();
  }
}
