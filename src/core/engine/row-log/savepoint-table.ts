import { SQLITE } from '../../../common/base/index.ts';
import { ROW_LOG } from '../../../common/sql/index.ts';
import type { Pointer } from '../wasm/sqlite-exports.ts';
import type { SqliteLibrary } from '../wasm/sqlite-library.ts';

const NAME = `${ROW_LOG}_savepoints`;
/** The version of sqlite3_module that has xSavepoint, xRelease and xRollbackTo. */
const MODULE_VERSION = 2;
/** Position of the connection's pointer in the table's struct, after the three fields of sqlite3_vtab. */
const CONNECTION_FIELD = 3;

/** Makes the table take part in the open transaction. The row is discarded. */
export const WATCH_SAVEPOINTS = `insert into main.${NAME} values (null)`;

/** Learns of the savepoints of one connection. `level` is their depth. */
export interface SavepointListener {
  savepoint(level: number): void;
  rollBackTo(level: number): void;
}

/**
 * An empty virtual table through which SQLite reports savepoints, including the one with which it undoes a statement
 * that fails. Nothing else tells whether a failed statement has left changes behind: that depends on the conflict
 * clause of the violated constraint, on RAISE() in triggers, and on whether SQLite kept a statement journal.
 */
export class SavepointTable {
  readonly #library: SqliteLibrary;
  readonly #module: Pointer;

  constructor(library: SqliteLibrary, listenerOf: (db: Pointer) => SavepointListener | undefined) {
    this.#library = library;
    const { exports } = library;
    const columns = library.constantText('CREATE TABLE x(unused)');
    const constant = (signature: string, result: number = SQLITE.OK): number =>
      library.tableFunction(signature, () => result);
    const make = (out: Pointer, fields: readonly number[]): number => {
      const at = library.allocateStruct(fields);
      library.words[out >> 2] = at;
      return SQLITE.OK;
    };
    const free = library.tableFunction('ii', (at) => {
      exports.sqlite3_free(at);
      return SQLITE.OK;
    });
    const report = (event: keyof SavepointListener): number =>
      library.guardedFunction('iii', (table, level) => {
        listenerOf(library.words[(table >> 2) + CONNECTION_FIELD])?.[event](level);
        return SQLITE.OK;
      });
    const connect = library.guardedFunction(
      'iiiiiii',
      (db, _data, _count, _arguments, out) =>
        exports.sqlite3_declare_vtab(db, columns) || make(out, [0, 0, 0, db]),
    );
    const methods = {
      // Without xCreate, the table always exists.
      xCreate: 0,
      xConnect: connect,
      xBestIndex: constant('iii'),
      xDisconnect: free,
      xDestroy: 0,
      xOpen: library.guardedFunction('iii', (_table, out) => make(out, [0])),
      xClose: free,
      xFilter: constant('iiiiii'),
      xNext: constant('ii'),
      xEof: constant('ii', 1),
      xColumn: constant('iiii'),
      xRowid: constant('iii'),
      xUpdate: constant('iiiii'),
      xBegin: constant('ii'),
      xSync: 0,
      xCommit: 0,
      xRollback: 0,
      xFindFunction: 0,
      xRename: 0,
      xSavepoint: report('savepoint'),
      xRelease: constant('iii'),
      xRollbackTo: report('rollBackTo'),
    };
    this.#module = library.allocateStruct([MODULE_VERSION, ...Object.values(methods)]);
  }

  /** Makes the table exist on a connection. Returns SQLite's result code. */
  addTo(db: Pointer): number {
    const library = this.#library;
    const name = library.constantText(NAME);
    return library.exports.sqlite3_create_module_v2(db, name, this.#module, 0, 0);
  }
}
