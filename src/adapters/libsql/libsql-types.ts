import type { TemporalInstant, TemporalPlainDate } from '../../common/base/public.ts';

/** JavaScript type of integers in results. With 'number', the default, an integer beyond 2^53 throws RangeError. */
export type IntMode = 'number' | 'bigint' | 'string';
export type TransactionMode = 'write' | 'read' | 'deferred';
export type Value = null | string | number | bigint | ArrayBuffer;
/** A `Date` or a `Temporal.Instant` is stored as its milliseconds since 1970, and a `Temporal.PlainDate` as `2027-03-01`. */
export type InValue =
  Value | boolean | Uint8Array | Float32Array | Date | TemporalInstant | TemporalPlainDate;
/** Statement parameters, by position or by name. A name may omit the placeholder's prefix (`:`, `@` or `$`). */
export type InArgs = InValue[] | Record<string, InValue>;
export type InStatement = { sql: string; args?: InArgs } | string;

/**
 * A row's values, by column name (enumerable) and by index. `length` is the number of columns. A column that is named
 * "length", or has a number as its name, is available by its index.
 */
export interface Row {
  length: number;
  [index: number]: Value;
  [name: string]: Value;
}

export interface ResultSet {
  columns: string[];
  columnTypes: string[];
  rows: Row[];
  rowsAffected: number;
  lastInsertRowid: bigint | undefined;
  /** Returns plain data for JSON, with rows as arrays. */
  toJSON(): unknown;
}

export interface Transaction {
  execute(statement: InStatement): Promise<ResultSet>;
  /** Runs statements in order until one fails. The changes of the earlier statements stay in the transaction. */
  batch(statements: InStatement[]): Promise<ResultSet[]>;
  executeMultiple(sql: string): Promise<void>;
  rollback(): Promise<void>;
  commit(): Promise<void>;
  /** Rolls back unless the transaction was committed. */
  close(): void;
  readonly closed: boolean;
}

/** The type `Client` of `@libsql/client`. */
export interface Client {
  execute(statement: InStatement): Promise<ResultSet>;
  execute(sql: string, args?: InArgs): Promise<ResultSet>;
  /** Runs all statements as one transaction. */
  batch(
    statements: Array<InStatement | [string, InArgs?]>,
    mode?: TransactionMode,
  ): Promise<ResultSet[]>;
  /** Runs all statements as one transaction, with foreign keys switched off. */
  migrate(statements: InStatement[]): Promise<ResultSet[]>;
  /** Begins an interactive transaction. `mode` defaults to 'write'. A 'concurrent' one runs without the write lock. */
  transaction(mode?: TransactionMode | 'concurrent'): Promise<Transaction>;
  executeMultiple(sql: string): Promise<void>;
  /** Resolves when the node in this process has applied all writes that were committed before this call. */
  sync(): Promise<undefined>;
  /** Rolls open transactions back and refuses further calls. The database stays open. */
  close(): void;
  /** Makes a closed client work again. */
  reconnect(): void;
  closed: boolean;
  protocol: string;
}
