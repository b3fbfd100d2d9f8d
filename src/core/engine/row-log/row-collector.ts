import { SQLITE } from '../../../common/base/index.ts';
import { ACTION } from '../authorizer.ts';
import type { Execution } from '../execution.ts';
import type { CreateFile } from '../vfs/temporary-files.ts';
import type { Pointer, SqliteExports } from '../wasm/sqlite-exports.ts';
import type { LoggedTable } from './logged-tables.ts';
import { RowBuffer } from './row-buffer.ts';
import { encodeRow } from './row-encoding.ts';
import type { Entry } from './row-entries.ts';
import type { SavepointListener } from './savepoint-table.ts';
import { VirtualColumns } from './virtual-columns.ts';

/** What the collectors of all connections of an SQLite instance share. */
export interface CollectorSetup {
  readonly temporaryFile: CreateFile;
  /** Opens an empty database in memory that has the SQL functions of other connections. Throws QuorateError. */
  openScratch(): Pointer;
}

/**
 * Collects the rows that the running statement of a connection changes in logged tables, as SQLite's pre-update hook
 * reports them, and forgets those that SQLite undoes. It never runs SQL on that connection.
 */
export class RowCollector implements SavepointListener {
  readonly #execution: Execution;
  readonly #setup: CollectorSetup;
  readonly #buffer: RowBuffer;
  #tables: readonly LoggedTable[] = [];
  /** Positions in `#tables` by the name that the hook reports. */
  #positions = new Map<string, number>();
  #virtualColumns: VirtualColumns | undefined;
  /** End of the buffer when each savepoint began, by its level. */
  readonly #savepoints = new Map<number, number>();
  /** Why a row could not be collected. The hook cannot fail the statement, so the error waits for `entries`. */
  #failure: unknown;
  /** True if SQLite has gone back to the outermost savepoint. Without one of the caller, that is the statement's own. */
  #isAllUndone = false;
  /** Whether the hook has reported a row of any table. */
  #hasWritten = false;

  constructor(execution: Execution, setup: CollectorSetup) {
    this.#execution = execution;
    this.#setup = setup;
    this.#buffer = new RowBuffer(setup.temporaryFile);
  }

  get isEmpty(): boolean {
    return this.#buffer.isEmpty && this.#failure === undefined;
  }

  /** Whether the statement has written no row, or SQLite has undone all of them. */
  get keepsNothing(): boolean {
    return this.#isAllUndone || !this.#hasWritten;
  }

  /** Sets the tables whose rows are collected. */
  watch(tables: readonly LoggedTable[]): void {
    this.#closeVirtualColumns();
    this.#tables = tables;
    this.#positions = new Map(tables.map(({ parsedName }, position) => [parsedName, position]));
  }

  /** The pre-update hook. `action` is SQLITE_INSERT, SQLITE_UPDATE or SQLITE_DELETE. */
  changed(action: number, schema: string, name: string): void {
    this.#hasWritten = true;
    const position = this.#positions.get(name);
    if (position === undefined || schema !== 'main' || this.#failure !== undefined) return;
    const table = this.#tables[position];
    const { exports } = this.#execution.library;
    try {
      const old = action === ACTION.INSERT ? null : this.#row(table, exports.sqlite3_preupdate_old);
      const fresh =
        action === ACTION.DELETE ? null : this.#row(table, exports.sqlite3_preupdate_new);
      this.#buffer.add([position, old, fresh]);
    } catch (error) {
      this.#failure = error;
      // The failure may have left the copy of a table half made.
      this.#closeVirtualColumns();
    }
  }

  #row(table: LoggedTable, read: SqliteExports['sqlite3_preupdate_old']): string {
    const { library, db } = this.#execution;
    const stored = (column: number): Pointer => {
      library.words[library.out >> 2] = 0;
      const code = read(db, column, library.out);
      const value = library.words[library.out >> 2];
      if (code !== SQLITE.OK || value === 0) throw this.#execution.errorOf(code || SQLITE.NOMEM);
      return value;
    };
    if (!table.hasVirtualColumns) return encodeRow(library, table.columns.length, stored);
    this.#virtualColumns ??= new VirtualColumns({ library, db: this.#setup.openScratch() });
    return this.#virtualColumns.encode(table, stored);
  }

  savepoint(level: number): void {
    try {
      this.#savepoints.set(level, this.#buffer.mark());
    } catch (error) {
      this.#failure ??= error;
    }
  }

  rollBackTo(level: number): void {
    this.#buffer.cutBackTo(this.#savepoints.get(level) ?? 0);
    this.#isAllUndone ||= level === 0;
  }

  /** Yields what was collected, in order. Throws if a changed row could not be collected. */
  *entries(): Generator<Entry, void, undefined> {
    if (this.#failure !== undefined) throw this.#failure;
    for (const [position, old, fresh] of this.#buffer.changes()) {
      const { name, columnNames } = this.#tables[position];
      yield { name, columns: columnNames, old, new: fresh };
    }
  }

  /** Forgets what was collected. */
  clear(): void {
    this.#buffer.clear();
    this.#savepoints.clear();
    this.#isAllUndone = false;
    this.#hasWritten = false;
    this.#failure = undefined;
  }

  close(): void {
    this.clear();
    this.#closeVirtualColumns();
  }

  #closeVirtualColumns(): void {
    this.#virtualColumns?.close();
    this.#virtualColumns = undefined;
  }
}
