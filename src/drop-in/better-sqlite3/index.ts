/**
 * The interface of the package `better-sqlite3`, on the cluster that the variables `QUORATE_…` name.
 * @module quorate/better-sqlite3
 */

import { isLocal, localBackup, withLocalDatabases } from '../bridge/index.ts';
import type * as Types from './better-sqlite3-types.ts';
import { SqliteError as ErrorClass } from './sqlite-error.ts';
import { SyncDatabase } from './sync-database.ts';

export type {
  BackupProgress,
  ColumnDefinition,
  DatabaseConstructor,
  DatabaseOptions,
  RunResult,
  SqliteErrorConstructor,
  Statement,
  Transaction,
} from './better-sqlite3-types.ts';

export type SqliteError = Types.SqliteError;
export const SqliteError: Types.SqliteErrorConstructor = ErrorClass;
// The bundler renames the class, since this constant has its name, and Node would print that name with each error.
Object.defineProperty(SqliteError, 'name', { value: 'SqliteError' });

export type Database = Types.Database;
/**
 * The package's default export. As there, it also works without `new`.
 * @example const db = new Database('app.db');
 */
export const Database: Types.DatabaseConstructor = callable();

function callable(): Types.DatabaseConstructor {
  const routed = withLocalDatabases(SyncDatabase, {
    name: 'better-sqlite3',
    classes: { SqliteError },
    pathOf,
  });
  const { backup } = SyncDatabase.prototype;
  SyncDatabase.prototype.backup = function (file, options) {
    const write = () => backup.call(this, file, options);
    return isLocal(this) ? localBackup(pathOf(file), write) : write();
  };
  const made = new Proxy(Object.assign(routed, { SqliteError }), {
    apply: (target, _this, args) => Reflect.construct(target, args),
  });
  Object.defineProperty(SyncDatabase, 'name', { value: 'Database' });
  SyncDatabase.prototype.constructor = made;
  return made as typeof made & (() => Types.Database);
}

function pathOf(given: unknown): string | undefined {
  const path = typeof given === 'string' ? given.trim() : '';
  return path === '' || path === ':memory:' ? undefined : path;
}
