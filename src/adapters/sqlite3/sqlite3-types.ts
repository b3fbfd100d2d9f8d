import type { RESULT_CODES } from '../../common/base/public.ts';

/** A prepared statement. In a callback it is `this`. */
export interface Sqlite3Statement {
  readonly sql: string;
  /** Id of the row that the last call inserted; 0 if it inserted none. */
  readonly lastID: number;
  /** Number of rows that the last call changed. */
  readonly changes: number;
  bind(...rest: unknown[]): this;
  reset(callback?: (error: unknown) => void): this;
  run(...rest: unknown[]): this;
  get(...rest: unknown[]): this;
  all(...rest: unknown[]): this;
  map(...rest: unknown[]): this;
  each(...rest: unknown[]): this;
  finalize(callback?: (error: unknown) => void): Sqlite3Database;
  /** Listens for the errors of calls that have no callback. */
  on(event: 'error', listener: (error: unknown) => void): this;
}

/** A copy of the database into a new file of this process's machine. The first step writes all of it. */
export interface Sqlite3Backup {
  readonly idle: boolean;
  readonly completed: boolean;
  readonly failed: boolean;
  readonly remaining: number;
  readonly pageCount: number;
  step(pages: number, callback?: (error: unknown, isCompleted?: unknown) => void): this;
  finish(callback?: (error: unknown) => void): this;
}

/** A `sqlite3`-style connection. Calls run in order. A failed call without a callback is an unhandled rejection. */
export interface Sqlite3Database {
  readonly filename: string;
  readonly open: boolean;
  /** Like `get`, `all`, `map`, `each` and `prepare`, this takes the first statement of `sql` and ignores any others. */
  run(sql: string, ...rest: unknown[]): this;
  get(sql: string, ...rest: unknown[]): this;
  all(sql: string, ...rest: unknown[]): this;
  map(sql: string, ...rest: unknown[]): this;
  each(sql: string, ...rest: unknown[]): this;
  prepare(sql: string, ...rest: unknown[]): Sqlite3Statement;
  /** Runs all statements of `sql`, up to the first that fails. Without a callback, that failure is an 'error' event. */
  exec(sql: string, callback?: (error: unknown) => void): this;
  /** Calls back when all earlier calls have finished. */
  wait(callback?: (error: unknown) => void): this;
  backup(filename: string, callback?: (error: unknown) => void): Sqlite3Backup;
  serialize(run?: () => void): void;
  parallelize(run?: () => void): void;
  /** Has no effect: writers wait for `writeQueueMs`. */
  configure(option: 'busyTimeout', ms: number): void;
  on(event: 'open' | 'close' | 'error', listener: (error?: unknown) => void): this;
  once(event: 'open' | 'close' | 'error', listener: (error?: unknown) => void): this;
  close(callback?: (error: null) => void): void;
}

/** The part of the package `sqlite3` that applications use. */
export interface Sqlite3Module extends Readonly<typeof RESULT_CODES> {
  /**
   * Opens a connection to the configured Quorate database, whatever the file name is. Only `:memory:` opens an empty
   * database of its own, which is not replicated. That name is refused with a mode, as Sequelize passes it by default.
   * Of the modes, only OPEN_READONLY has an effect.
   */
  readonly Database: new (
    filename: string,
    ...rest: unknown[]
  ) => Sqlite3Database;
  /** `cached.Database` returns the same connection whenever it gets the same file name, except for `:memory:`. */
  readonly cached: {
    readonly Database: Sqlite3Module['Database'] &
      ((filename: string, ...rest: unknown[]) => Sqlite3Database);
  };
  readonly OPEN_READONLY: 1;
  readonly OPEN_READWRITE: 2;
  readonly OPEN_CREATE: 4;
  readonly OPEN_URI: 0x40;
  readonly OPEN_FULLMUTEX: 0x10000;
  readonly OPEN_SHAREDCACHE: 0x20000;
  readonly OPEN_PRIVATECACHE: 0x40000;
  verbose(): Sqlite3Module;
}
