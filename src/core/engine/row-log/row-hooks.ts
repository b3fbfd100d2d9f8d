import type { Pointer } from '../wasm/sqlite-exports.ts';
import type { SqliteLibrary } from '../wasm/sqlite-library.ts';
import type { CollectorSetup, RowCollector } from './row-collector.ts';
import { SavepointTable } from './savepoint-table.ts';

/** The callbacks through which one SQLite instance reports changed rows and savepoints to its connections' collectors. */
export class RowHooks {
  readonly setup: CollectorSetup;
  readonly savepointTable: SavepointTable;
  readonly #library: SqliteLibrary;
  readonly #preupdate: number;
  readonly #refuseCommit: number;
  readonly #collectors = new Map<Pointer, RowCollector>();

  constructor(library: SqliteLibrary, setup: CollectorSetup) {
    this.#library = library;
    this.setup = setup;
    this.savepointTable = new SavepointTable(library, (db) => this.#collectors.get(db));
    this.#preupdate = library.guardedFunction('viiiiikk', (_data, db, action, schema, table) => {
      this.#collectors.get(db)?.changed(action, library.text(schema), library.text(table));
      return 0;
    });
    this.#refuseCommit = library.tableFunction('ii', () => 1);
  }

  /**
   * Starts reporting to `collector`. The hook is set only while a statement needs it, because it costs a call for each
   * changed row of any table, and makes SQLite compile every DELETE to go row by row.
   */
  attach(db: Pointer, collector: RowCollector): void {
    this.#collectors.set(db, collector);
    this.#library.exports.sqlite3_preupdate_hook(db, this.#preupdate, 0);
  }

  /**
   * Refuses commits between a statement and its entries. There would be one only if SQLite ran out of memory just as it
   * noticed a new schema: it then rolls the transaction back, but recompiles the statement and runs it on its own.
   */
  allowCommits(db: Pointer, areAllowed: boolean): void {
    this.#library.exports.sqlite3_commit_hook(db, areAllowed ? 0 : this.#refuseCommit, 0);
  }

  detach(db: Pointer): void {
    if (this.#collectors.delete(db)) this.#library.exports.sqlite3_preupdate_hook(db, 0, 0);
  }
}
