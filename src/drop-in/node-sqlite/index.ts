/**
 * The interface of `node:sqlite`, as in Node 26, on the cluster that the variables `QUORATE_…` name.
 * @module quorate/node-sqlite
 */
import {
  fileOf,
  isLocal,
  localBackup,
  realDrivers,
  refusal,
  withLocalDatabases,
} from '../bridge/index.ts';
import * as database from './database-sync.ts';
import { withCode } from './node-errors.ts';
import type * as Types from './node-sqlite-types.ts';
import * as statement from './statement-sync.ts';

export type {
  BackupOptions,
  DatabasePath,
  DatabaseSyncOptions,
  SQLInputValue,
  SQLOutputValue,
  SQLParameters,
  SQLRow,
  SQLTagStore,
  StatementColumnMetadata,
  StatementOptions,
  StatementResultingChanges,
} from './node-sqlite-types.ts';

const pathOf = (given: unknown): string | undefined => fileOf(database.pathOf(given)).path;
const routed = withLocalDatabases(database.DatabaseSync, {
  name: 'node:sqlite',
  exported: 'DatabaseSync',
  classes: { StatementSync: statement.StatementSync },
  pathOf,
});

export type DatabaseSync = Types.DatabaseSync;
/**
 * Opens the database with the file's name. ':memory:' and '' give a private one that is not replicated.
 * @example const db = new DatabaseSync('app.db');
 */
export const DatabaseSync: new (
  path: Types.DatabasePath,
  options?: Types.DatabaseSyncOptions,
) => DatabaseSync = new Proxy(routed, {
  apply() {
    const error = new TypeError('Cannot call constructor without `new`');
    throw withCode('ERR_CONSTRUCT_CALL_REQUIRED', error);
  },
});
DatabaseSync.prototype.constructor = DatabaseSync;

export type StatementSync = Types.StatementSync;
/** The class of the statements that `prepare` returns. */
export const StatementSync: abstract new (...args: never[]) => StatementSync =
  statement.StatementSync;

export type Database = Types.DatabaseSync;
/** Another name of `DatabaseSync`. */
export const Database: typeof DatabaseSync = DatabaseSync;

export type Statement = Types.StatementSync;
/** Another name of `StatementSync`. */
export const Statement: typeof StatementSync = StatementSync;

/** Exists so that importing it succeeds. Like `createSession`, it throws NOT_SUPPORTED. */
export class Session {
  constructor() {
    throw refusal('hooks');
  }
}

// Logs and libraries know the classes by Node's names.
Object.defineProperty(Database, 'name', { value: 'Database' });
Object.defineProperty(Statement, 'name', { value: 'Statement' });

/** Writes the committed data to a file of this machine, without blocking. Returns the number of pages. */
export const backup: (
  source: DatabaseSync,
  path: Types.DatabasePath,
  options?: Types.BackupOptions,
) => Promise<number> = (source, path, ...rest) => {
  if (!isLocal(source)) return database.DatabaseSync.backup(source, path, ...rest);
  const real = Object(realDrivers.get('node:sqlite'));
  return localBackup(pathOf(path), () => real.backup(source, path, ...rest));
};

/** Node's constants for changesets and authorizers, which only the local databases of `quorate/register` have. Otherwise empty. */
export const constants: Readonly<Record<string, number>> =
  Object(realDrivers.get('node:sqlite')).constants ?? {};
