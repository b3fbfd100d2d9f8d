/**
 * The interface of the package `sqlite3`.
 * @module quorate/sqlite3
 */
import type { Transactional, TransactionOptions } from '../../client/public.ts';
import { Sqlite3Connection } from './connection.ts';
import { CallbackDatabase } from './database.ts';
import type { Sqlite3Module } from './types.ts';

export type { Sqlite3Database, Sqlite3Module, Sqlite3Statement } from './types.ts';

export interface Sqlite3Config {
  /** The database to use, from `node.database(name)` or `connect(…)`. This adapter's `close()` leaves it open. */
  readonly database: Transactional;
  /** Time limits for every transaction that is begun through this adapter, such as the maximum idle time. */
  readonly transaction?: Pick<TransactionOptions, 'idleMs' | 'timeoutMs'> | undefined;
}

/**
 * Returns a replacement for the package `sqlite3` that uses a Quorate database.
 * @example new Sequelize({ dialect: 'sqlite', storage: 'quorate', dialectModule: sqlite3({ database: db }) });
 */
export function sqlite3({ database, transaction }: Sqlite3Config): Sqlite3Module {
  class Database extends CallbackDatabase {
    constructor(filename: string, ...rest: unknown[]) {
      super(new Sqlite3Connection(database, transaction), filename, rest);
    }
  }
  const module: Sqlite3Module = {
    Database,
    OPEN_READONLY: 1,
    OPEN_READWRITE: 2,
    OPEN_CREATE: 4,
    verbose: () => module,
  };
  return module;
}
