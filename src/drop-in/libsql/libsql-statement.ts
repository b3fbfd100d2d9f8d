import { performance } from 'node:perf_hooks';
import { types } from 'node:util';
import type { ColumnOrigin } from '../../app/index.ts';
import { copyOfBytes, isBytes, isInt64, isTemporal, type Value } from '../../common/base/index.ts';
import { classify } from '../../common/sql/index.ts';
import { flatRows, toDriverValues } from '../better-sqlite3/row-makers.ts';
import { NO_ROWS, parameterNames, type SyncConnection } from '../bridge/index.ts';
import { notSupported, SqliteError } from './libsql-errors.ts';

export function checkOpen(connection: SyncConnection): void {
  if (!connection.isOpen) throw new TypeError('The database connection is not open');
}

/** A statement of the package `libsql`. Its methods differ from each other in the same ways as there. */
export class LibsqlStatement {
  readonly reader: boolean;
  readonly #connection: SyncConnection;
  /** Empty if the program's text has no statement. */
  readonly #sql: string;
  /** `@libsql/client` asks twice before each query. They are not kept longer, since any instance may alter a table. */
  #columns: readonly ColumnOrigin[] | undefined;
  #isRaw = false;
  #plucks = false;
  #isSafe = false;

  constructor(connection: SyncConnection, sql: string, reader: boolean) {
    this.#connection = connection;
    this.#sql = sql;
    this.reader = reader;
  }

  raw(isOn?: boolean): this {
    if (!this.reader) throw new Error('The raw() method is only for statements that return data');
    this.#isRaw = isOn ?? true;
    return this;
  }

  pluck(isOn?: boolean): this {
    this.#plucks = isOn ?? true;
    return this;
  }

  safeIntegers(isOn?: boolean): this {
    this.#isSafe = isOn ?? true;
    return this;
  }

  columns(): ColumnOrigin[] {
    checkOpen(this.#connection);
    this.#columns ??= this.reader ? this.#connection.columns(this.#sql) : [];
    return this.#columns.map((column) => ({ ...column }));
  }

  /** Checks a call that runs the statement, and returns its values. */
  #begin(args: readonly unknown[]): Value[] {
    checkOpen(this.#connection);
    if (this.#sql === '') throw new SqliteError('not an error', 'SQLITE_OK', 0);
    this.#columns = undefined;
    return boundValues(this.#sql, args);
  }

  run(...args: unknown[]): { changes: number; duration: number; lastInsertRowid: number } {
    const beganAt = performance.now();
    const result = this.#connection.run(this.#sql, this.#begin(args), NO_ROWS);
    return {
      changes: classify(this.#sql).isDml ? result.changes : 0,
      duration: secondsSince(beganAt),
      lastInsertRowid: Number(result.lastInsertRowid),
    };
  }

  #rowMaker(columns: readonly string[]): (row: Value[]) => object {
    const isSafe = this.#isSafe;
    if (this.#isRaw) return (row) => toDriverValues(row, isSafe);
    return flatRows(columns, isSafe) as (row: Value[]) => object;
  }

  #rows(wanted: 'all' | 'first', args: readonly unknown[]): object[] {
    const form = { bigints: this.#isSafe, rows: wanted };
    return this.#connection.query(this.#sql, this.#begin(args), form, (columns) =>
      this.#rowMaker(columns),
    );
  }

  get(...args: unknown[]): unknown {
    const beganAt = performance.now();
    const [row] = this.#rows('first', args);
    if (row === undefined || this.#isRaw) return row;
    return { ...row, _metadata: { duration: secondsSince(beganAt) } };
  }

  iterate(...args: unknown[]): IterableIterator<object> {
    return this.#connection.iterate(this.#sql, this.#begin(args), this.#isSafe, (columns) => {
      const make = this.#rowMaker(columns);
      return this.#isRaw ? make : (row) => withArrayBuffers(make(row));
    });
  }

  all(...args: unknown[]): unknown[] {
    const rows = this.#rows('all', args);
    if (!this.#isRaw) rows.forEach(withArrayBuffers);
    return this.#plucks ? rows.map((row) => Object.values(row)[0]) : rows;
  }

  interrupt(): never {
    throw notSupported('interrupt');
  }
}

function secondsSince(beganAt: number): number {
  return (performance.now() - beganAt) / 1000;
}

function withArrayBuffers(row: object): object {
  for (const [name, value] of Object.entries(row))
    if (isBytes(value)) Reflect.set(row, name, copyOfBytes(value).buffer);
  return row;
}

/** A single object has the values by name. Otherwise they go by position, also to parameters that have a name. */
function boundValues(sql: string, args: readonly unknown[]): Value[] {
  const [first] = args;
  const isNamed =
    args.length === 1 && typeof first === 'object' && !Array.isArray(first) && !isTemporal(first);
  if (!isNamed) return args.flat().map(toValue);
  return parameterNames(sql).map((name) => {
    if (name === undefined || first === null)
      throw new TypeError('A single object binds named parameters: pass other values in an array');
    // The package overlooks a key that has its prefix, and stores NULL in place of the value.
    const key = Reflect.has(first, name.slice(1)) ? name.slice(1) : name;
    return toValue(Reflect.get(first, key));
  });
}

function toValue(value: unknown): Value {
  if (typeof value === 'string') return value;
  if (typeof value === 'number') return Number.isNaN(value) ? null : value;
  if (value === null || value === undefined) return null;
  if (types.isUint8Array(value) || types.isFloat32Array(value)) return copyOfBytes(value);
  if (typeof value !== 'bigint')
    throw new Error('SQLite3 can only bind numbers, strings, bigints, buffers, and null');
  if (isInt64(value)) return value;
  throw new RangeError(`Loss of precision reading BigInt (${BigInt.asIntN(64, value)})`);
}
