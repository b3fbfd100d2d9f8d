/** Options of `new Database`. */
export interface DatabaseOptions {
  readonly readonly?: boolean | undefined;
  /** Refuses to open a database that is empty. */
  readonly fileMustExist?: boolean | undefined;
  /** How long a call waits while the cluster has no leader, in ms; at least 5000 are used. Default 5000. */
  readonly timeout?: number | undefined;
  /** Called with each statement before it runs. */
  readonly verbose?: ((sql: string) => void) | null | undefined;
  /** Has no effect. */
  readonly nativeBinding?: string | object | null | undefined;
}

/** The result of `Statement.run`. */
export interface RunResult {
  changes: number;
  lastInsertRowid: number | bigint;
}

/** A result column. Only one that comes straight from a table has more than a name. */
export interface ColumnDefinition {
  name: string;
  column: string | null;
  table: string | null;
  database: string | null;
  type: string | null;
}

/** A prepared statement, with rows of the type `Row`, which is not checked. */
export interface Statement<Values extends unknown[] = unknown[], Row = unknown> {
  readonly database: Database;
  readonly source: string;
  readonly reader: boolean;
  readonly readonly: boolean;
  readonly busy: boolean;
  run(...values: Values): RunResult;
  get(...values: Values): Row | undefined;
  all(...values: Values): Row[];
  /** Fetches all rows at the first step, so that a failover cannot interrupt the loop. */
  iterate(...values: Values): IterableIterator<Row>;
  pluck(isOn?: boolean): this;
  expand(isOn?: boolean): this;
  raw(isOn?: boolean): this;
  safeIntegers(isOn?: boolean): this;
  bind(...values: Values): this;
  columns(): ColumnDefinition[];
}

/** A function that runs in a transaction, or in a savepoint if one is open. After a failover it throws SQLITE_BUSY. */
export interface Transaction<Args extends unknown[], Result> {
  (...args: Args): Result;
  readonly default: Transaction<Args, Result>;
  readonly deferred: Transaction<Args, Result>;
  readonly immediate: Transaction<Args, Result>;
  readonly exclusive: Transaction<Args, Result>;
  readonly database: Database;
}

export interface BackupProgress {
  totalPages: number;
  remainingPages: number;
}

/** A connection with the interface of the package `better-sqlite3`. Each call blocks until the cluster has answered. */
export interface Database {
  readonly name: string;
  readonly open: boolean;
  readonly inTransaction: boolean;
  readonly readonly: boolean;
  readonly memory: boolean;
  prepare<Values extends unknown[] | object = unknown[], Row = unknown>(
    sql: string,
  ): Statement<Values extends unknown[] ? Values : [Values], Row>;
  transaction<Args extends unknown[], Result>(
    run: (...args: Args) => Result,
  ): Transaction<Args, Result>;
  exec(sql: string): this;
  pragma(source: string, options?: { readonly simple?: boolean | undefined }): unknown;
  explain(sql: string): unknown[];
  /** Writes the committed data to a file of this machine, without blocking. */
  backup(
    file: string,
    options?: {
      readonly attached?: string;
      readonly progress?: (progress: BackupProgress) => unknown;
    },
  ): Promise<BackupProgress>;
  serialize(options?: { readonly attached?: string }): Uint8Array;
  defaultSafeIntegers(isOn?: boolean): this;
  /** Permits writes while an iterator is open. */
  unsafeMode(isOn?: boolean): this;
  close(): this;
  /** Succeeds like `aggregate`, unless a built-in function has the name. A statement that uses it throws NOT_SUPPORTED. */
  function(...args: unknown[]): this;
  aggregate(...args: unknown[]): this;
  /** Throws NOT_SUPPORTED, as does `loadExtension`. */
  table(...args: unknown[]): never;
  loadExtension(...args: unknown[]): never;
}

/** An error with SQLite's extended result code, such as 'SQLITE_CONSTRAINT_UNIQUE'. Its `cause` is a QuorateError. */
export interface SqliteError extends Error {
  code: string;
}

export interface SqliteErrorConstructor {
  new (message: string, code: string): SqliteError;
  readonly prototype: SqliteError;
}

export interface DatabaseConstructor {
  /** Opens the database with the file's name. ':memory:', '' and a Buffer give a private one that is not replicated. */
  new (file?: string | Uint8Array, options?: DatabaseOptions): Database;
  (file?: string | Uint8Array, options?: DatabaseOptions): Database;
  readonly prototype: Database;
  readonly SqliteError: SqliteErrorConstructor;
}
