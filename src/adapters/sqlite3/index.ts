/**
 * The interface of the package `sqlite3`.
 * @module quorate/sqlite3
 */
import type { Transactional, TransactionOptions } from '../../client/public.ts';
import { QuorateError } from '../../common/base/index.ts';
import { CallbackConnection, callbackOf } from '../callback-connection.ts';
import type { AdapterResult, Parameters } from '../connection.ts';

export interface Sqlite3Config {
  /** The database to use, from `node.database(name)` or `connect(…)`. This adapter's `close()` leaves it open. */
  readonly database: Transactional;
  /** Time limits for every transaction that is begun through this adapter, such as the maximum idle time. */
  readonly transaction?: Pick<TransactionOptions, 'idleMs' | 'timeoutMs'> | undefined;
}

/** A `sqlite3`-style connection. Calls run in order. A failed call without a callback is an unhandled rejection. */
export interface Sqlite3Database {
  run(sql: string, ...rest: unknown[]): this;
  get(sql: string, ...rest: unknown[]): this;
  all(sql: string, ...rest: unknown[]): this;
  serialize(run?: () => void): void;
  parallelize(run?: () => void): void;
  close(callback?: (error: null) => void): void;
}

/** The part of the package `sqlite3` that programs use. */
export interface Sqlite3Module {
  /** Opens a connection to the configured Quorate database. The file name and mode arguments are ignored. */
  readonly Database: new (
    filename: string,
    ...rest: unknown[]
  ) => Sqlite3Database;
  readonly OPEN_READONLY: 1;
  readonly OPEN_READWRITE: 2;
  readonly OPEN_CREATE: 4;
  verbose(): Sqlite3Module;
}

/**
 * Returns a replacement for the package `sqlite3` that uses a database of Quorate.
 * @example new Sequelize({ dialect: 'sqlite', storage: 'quorate', dialectModule: sqlite3({ database: db }) });
 */
export function sqlite3({ database, transaction }: Sqlite3Config): Sqlite3Module {
  class Database extends CallbackConnection implements Sqlite3Database {
    constructor(_filename: string, ...rest: unknown[]) {
      super(database, transaction);
      void Promise.resolve().then(() => callbackOf(rest)?.call(undefined, null));
    }

    parallelize(run?: () => void): void {
      run?.();
    }

    close(callback?: (error: null) => void): void {
      const released = this.settled().then(() => this.release('close()'));
      void released.then(() => callback?.(null));
    }

    override async execute<R>(sql: string, parameters: Parameters): Promise<AdapterResult<R>> {
      try {
        return await super.execute<R>(sql, parameters);
      } catch (error) {
        await this.recover();
        throw sqlite3Error(error);
      }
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

/** Returns an SQLite error in the form of the package `sqlite3`. Other errors stay as they are. */
function sqlite3Error(error: unknown): unknown {
  if (!(error instanceof QuorateError) || !error.code.startsWith('SQLITE_')) return error;
  const { code, message, rawCode } = error;
  const errno = rawCode === undefined ? undefined : rawCode & 0xff;
  return Object.assign(new Error(`${code}: ${message}`, { cause: error }), { code, errno });
}
