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
}

/** A `sqlite3`-style connection. Calls run in order. A failed call without a callback is an unhandled rejection. */
export interface Sqlite3Database {
  readonly filename: string;
  /** Like `get`, `all`, `map`, `each` and `prepare`, this takes the first statement of `sql` and ignores any others. */
  run(sql: string, ...rest: unknown[]): this;
  get(sql: string, ...rest: unknown[]): this;
  all(sql: string, ...rest: unknown[]): this;
  map(sql: string, ...rest: unknown[]): this;
  each(sql: string, ...rest: unknown[]): this;
  prepare(sql: string, ...rest: unknown[]): Sqlite3Statement;
  /** Runs all statements of `sql`, up to the first that fails. Without a callback, that failure is an 'error' event. */
  exec(sql: string, callback?: (error: unknown) => void): this;
  serialize(run?: () => void): void;
  parallelize(run?: () => void): void;
  /** Has no effect: writers wait for `writeQueueMs`. */
  configure(option: 'busyTimeout', ms: number): void;
  on(event: 'open' | 'close' | 'error', listener: (error?: unknown) => void): this;
  once(event: 'open' | 'close' | 'error', listener: (error?: unknown) => void): this;
  close(callback?: (error: null) => void): void;
}

/** The part of the package `sqlite3` that applications use. */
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
