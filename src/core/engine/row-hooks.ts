import type { CollectorSetup, RowCollector } from './row-collector.ts';
import { SavepointTable } from './savepoint-table.ts';
import type { Pointer } from './sqlite-exports.ts';
import type { SqliteLibrary } from './sqlite-library.ts';

/** The callbacks through which one SQLite instance reports changed rows and savepoints to its connections' collectors. */
export class RowHooks {
  readonly setup: CollectorSetup;
  readonly savepointTable: SavepointTable;
  readonly #library: SqliteLibrary;
  readonly #preupdate: number;
  readonly #collectors = new Map<Pointer, RowCollector>();

  constructor(library: SqliteLibrary, setup: CollectorSetup) {
    this.#library = library;
    this.setup = setup;
    this.savepointTable = new SavepointTable(library, (db) => this.#collectors.get(db));
    this.#preupdate = library.guardedFunction('viiiiikk', (_data, db, action, schema, table) => {
      this.#collectors.get(db)?.changed(action, library.text(schema), library.text(table));
      return 0;
    });
  }

  /**
   * Starts reporting to `collector`. The hook is set only while a statement needs it, because it costs a call for each
   * changed row of any table, and makes SQLite compile every DELETE to go row by row.
   */
  attach(db: Pointer, collector: RowCollector): void {
    this.#collectors.set(db, collector);
    this.#library.exports.sqlite3_preupdate_hook(db, this.#preupdate, 0);
  }

  detach(db: Pointer): void {
    if (this.#collectors.delete(db)) this.#library.exports.sqlite3_preupdate_hook(db, 0, 0);
  }
}
