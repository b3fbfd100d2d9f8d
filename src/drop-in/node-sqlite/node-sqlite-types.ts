/** The path of a database file. A `URL` must have the scheme `file:`. */
export type DatabasePath = string | Uint8Array | { readonly href: string };

export type SQLInputValue =
  undefined | null | number | bigint | string | boolean | ArrayBufferView | ArrayBufferLike;
export type SQLOutputValue = null | number | bigint | string | Uint8Array;
export type SQLRow = Record<string, SQLOutputValue>;

/** Values for the parameters without a name. An object for the named ones may come first. */
export type SQLParameters =
  SQLInputValue[] | [named: Readonly<Record<string, SQLInputValue>>, ...anonymous: SQLInputValue[]];

/** How a statement takes parameters and returns rows. A database's options are the defaults of its statements. */
export interface StatementOptions {
  readonly readBigInts?: boolean | undefined;
  readonly returnArrays?: boolean | undefined;
  readonly allowBareNamedParameters?: boolean | undefined;
  readonly allowUnknownNamedParameters?: boolean | undefined;
}

/** Options of `new DatabaseSync`. */
export interface DatabaseSyncOptions extends StatementOptions {
  readonly open?: boolean | undefined;
  readonly readOnly?: boolean | undefined;
  readonly enableForeignKeyConstraints?: boolean | undefined;
  readonly enableDoubleQuotedStringLiterals?: boolean | undefined;
  /** How long a call waits while the cluster has no leader, in ms; at least 5000 are used. Default, also for 0: 5000. */
  readonly timeout?: number | undefined;
  /** Has no effect, like `defensive`. */
  readonly allowExtension?: boolean | undefined;
  readonly defensive?: boolean | undefined;
}

export interface StatementResultingChanges {
  changes: number | bigint;
  lastInsertRowid: number | bigint;
}

/** A result column. Only one that comes straight from a table has more than a name. */
export interface StatementColumnMetadata {
  column: string | null;
  database: string | null;
  name: string;
  table: string | null;
  type: string | null;
}

/** A prepared statement. */
export interface StatementSync extends Disposable {
  readonly sourceSQL: string;
  readonly expandedSQL: string;
  /** Without `readBigInts`, throws ERR_OUT_OF_RANGE after the statement has run if a number cannot hold `lastInsertRowid`. */
  run(...values: SQLParameters): StatementResultingChanges;
  get(...values: SQLParameters): SQLRow | undefined;
  all(...values: SQLParameters): SQLRow[];
  /** Reads ahead of the loop, as docs/reference/driver-differences.md describes. */
  iterate(...values: SQLParameters): IterableIterator<SQLRow>;
  columns(): StatementColumnMetadata[];
  setReadBigInts(isOn: boolean): void;
  setReturnArrays(isOn: boolean): void;
  setAllowBareNamedParameters(isOn: boolean): void;
  setAllowUnknownNamedParameters(isOn: boolean): void;
  /** Throws NOT_SUPPORTED, as does `resetStats`. */
  stat(...args: unknown[]): never;
  resetStats(): never;
  close(): void;
}

/** Runs tagged templates, whose values become parameters, and keeps the most recently used statements. */
export interface SQLTagStore {
  readonly db: DatabaseSync;
  readonly capacity: number;
  readonly size: number;
  run(strings: readonly string[], ...values: SQLInputValue[]): StatementResultingChanges;
  get(strings: readonly string[], ...values: SQLInputValue[]): SQLRow | undefined;
  all(strings: readonly string[], ...values: SQLInputValue[]): SQLRow[];
  iterate(strings: readonly string[], ...values: SQLInputValue[]): IterableIterator<SQLRow>;
  clear(): void;
}

/** A connection with the interface of `node:sqlite`. Each call blocks until the cluster has answered. */
export interface DatabaseSync extends Disposable {
  readonly isOpen: boolean;
  readonly isTransaction: boolean;
  open(): void;
  close(): void;
  exec(sql: string): void;
  prepare(
    sql: string,
    options?: StatementOptions & { readonly persistent?: boolean | undefined },
  ): StatementSync;
  createTagStore(capacity?: number): SQLTagStore;
  /** Returns the path that the program gave, where no file is written; null for a database in memory. */
  location(name?: string): string | null;
  serialize(name?: string): Uint8Array;
  /** Has no effect, like `enableLoadExtension`. */
  enableDefensive(isOn: boolean): void;
  enableLoadExtension(isOn: boolean): void;
  /** Succeeds like `aggregate`, unless a built-in function has the name. A statement that uses it throws NOT_SUPPORTED. */
  function(...args: unknown[]): void;
  aggregate(...args: unknown[]): void;
  /** Throws NOT_SUPPORTED, as do the methods below. */
  createModule(...args: unknown[]): never;
  loadExtension(...args: unknown[]): never;
  createSession(...args: unknown[]): never;
  applyChangeset(...args: unknown[]): never;
  setAuthorizer(...args: unknown[]): never;
  deserialize(...args: unknown[]): never;
}

/** Options of `backup`. `progress` is called after every `rate` pages (default 100), except at the end. */
export interface BackupOptions {
  readonly source?: string | undefined;
  readonly target?: string | undefined;
  readonly rate?: number | undefined;
  readonly progress?:
    | ((progress: { totalPages: number; remainingPages: number }) => void)
    | undefined;
}
