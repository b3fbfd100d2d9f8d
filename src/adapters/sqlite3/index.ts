/**
 * The interface of the package `sqlite3`.
 * @module quorate/sqlite3
 */

import { resolve } from 'node:path';
import type { Transactional, TransactionOptions } from '../../client/public.ts';
import { must, QuorateError, RESULT_CODES } from '../../common/base/index.ts';
import { checkAdapterOptions } from '../connection/index.ts';
import { openInMemory } from '../driver/index.ts';
import { cachedOf } from './cached.ts';
import { CallbackDatabase, OPEN_MODES } from './callback-database.ts';
import { withPackageDefaults } from './package-defaults.ts';
import type { Sqlite3Module } from './sqlite3-types.ts';

export { watchTransactions } from '../connection/watch-transactions.ts';
export type {
  Sqlite3Backup,
  Sqlite3Database,
  Sqlite3Module,
  Sqlite3Statement,
} from './sqlite3-types.ts';

export interface Sqlite3Config {
  /** The database to use, from `node.database(name)` or `connect(…)`. This adapter's `close()` leaves it open. */
  readonly database: Transactional;
  /** Time limits for every transaction that is begun through this adapter, such as the maximum idle time. */
  readonly transaction?: Pick<TransactionOptions, 'idleMs' | 'timeoutMs'> | undefined;
  /**
   * Whether a write whose answer is lost in a failover finds out what became of it, instead of failing with an unknown
   * outcome. Each commit then also updates a row of an internal table. Default true.
   */
  readonly settleOutcomes?: boolean | undefined;
  /**
   * Whether the package's own defaults apply: foreign keys are off, and a number beyond 32 bits is a float.
   * Set it when you move an existing application, and do not change it afterwards. Default false.
   */
  readonly driverDefaults?: boolean | undefined;
}

/**
 * Returns a replacement for the package `sqlite3` that uses a Quorate database. The first file that is opened stands for
 * that database, and any other file is refused.
 * @example new Sequelize({ dialect: 'sqlite', storage: 'quorate', dialectModule: sqlite3({ database: db }) });
 */
export function sqlite3(config: Sqlite3Config): Sqlite3Module {
  checkAdapterOptions('sqlite3()', config, ['transaction']);
  const { database, transaction, settleOutcomes = true, driverDefaults = false } = config;
  let ownPath: string | undefined;
  class Database extends CallbackDatabase {
    constructor(filename: string, ...rest: unknown[]) {
      const path = pathOf(filename);
      if (path === undefined && typeof rest[0] === 'number') throw defaultStorage(filename);
      ownPath ??= path;
      const open = async () => {
        if (path === undefined) return { ...(await openInMemory()), transaction };
        if (path !== ownPath) throw secondFile(path, must(ownPath));
        return { database, transaction, settleOutcomes };
      };
      const settingsOf = driverDefaults ? () => open().then(withPackageDefaults) : open;
      super(settingsOf, filename, rest, { driverDefaults });
    }
  }
  const module: Sqlite3Module = {
    Database,
    cached: cachedOf(Database, pathOf),
    ...OPEN_MODES,
    ...RESULT_CODES,
    verbose: () => module,
  };
  return module;
}

/** Returns undefined for a private database. */
function pathOf(filename: string): string | undefined {
  return filename === ':memory:' || filename === '' ? undefined : resolve(filename);
}

function secondFile(path: string, ownPath: string): QuorateError {
  return new QuorateError(
    'SQLITE_CANTOPEN',
    `${path} would be the same Quorate database as ${ownPath}: call sqlite3({ database }) once for each file, or open a local file with the package sqlite3`,
  );
}

/** Sequelize opens `:memory:` unless it is told otherwise. Unlike a program that wants a scratch database, it passes a mode. */
function defaultStorage(filename: string): QuorateError {
  return new QuorateError(
    'OPTIONS',
    `quorate/sqlite3 has a database, but was asked for '${filename}', whose data would be lost. In Sequelize, set storage: 'quorate'. For a private database, call new Database(':memory:') without a mode`,
  );
}
