import type { Value } from '../../common/base/index.ts';
import { classify } from '../../common/sql/index.ts';
import { expanded, NO_ROWS, parameterNames } from '../bridge/index.ts';
import type * as Types from './better-sqlite3-types.ts';
import { boundValues, switchOf } from './checked-arguments.ts';
import type { Handle } from './handle.ts';
import {
  driverValue,
  expandedRows,
  flatRows,
  type RowMaker,
  toDriverValues,
} from './row-makers.ts';

type Mode = 'flat' | 'pluck' | 'expand' | 'raw';

export interface StatementSource {
  readonly database: Types.Database;
  /** The text as the program gave it, and its one statement. */
  readonly source: string;
  readonly sql: string;
  readonly reader: boolean;
  readonly readonly: boolean;
}

export class Statement implements Types.Statement {
  readonly reader: boolean;
  readonly readonly: boolean;
  readonly source: string;
  readonly database: Types.Database;
  declare readonly busy: boolean;
  readonly #handle: Handle;
  readonly #sql: string;
  readonly #names: readonly (string | undefined)[];
  #bound: Value[] | undefined;
  #mode: Mode = 'flat';
  #isSafe: boolean;
  #isIterating = false;

  static readonly #BUSY: PropertyDescriptor = {
    enumerable: true,
    get(this: Statement): boolean {
      return this.#isIterating;
    },
  };

  constructor(handle: Handle, from: StatementSource) {
    if (from?.sql === undefined) {
      throw new TypeError('Statements can only be constructed by the db.prepare() method');
    }
    this.reader = from.reader;
    this.readonly = from.readonly;
    this.source = from.source;
    this.database = from.database;
    Object.defineProperty(this, 'busy', Statement.#BUSY);
    this.#handle = handle;
    this.#sql = from.sql;
    this.#names = parameterNames(from.sql);
    this.#isSafe = handle.safeIntegers;
  }

  #checkIdle(): void {
    this.#handle.checkNotBusy();
    if (this.#isIterating) throw new TypeError('This statement is busy executing a query');
  }

  #checkReader(method: string): void {
    if (this.reader) return;
    throw new TypeError(`The ${method}() method is only for statements that return data`);
  }

  #valuesOf(args: readonly unknown[]): Value[] {
    if (this.#bound === undefined) return boundValues(this.#names, args);
    if (args.length > 0) throw new TypeError('This statement already has bound parameters');
    return this.#bound;
  }

  /** Checks a call that returns rows, and returns its values. */
  #beginQuery(args: readonly unknown[]): Value[] {
    if (!this.reader) throw new TypeError('This statement does not return data. Use run() instead');
    this.#handle.checkUsable();
    this.#checkIdle();
    return this.#valuesOf(args);
  }

  #rows(wanted: 'all' | 'first', values: readonly Value[]): unknown[] {
    this.#handle.log(this.#sql, values);
    const form = { bigints: this.#isSafe, rows: wanted };
    return this.#handle.connection.query(this.#sql, values, form, (columns) =>
      this.#rowMaker(columns),
    );
  }

  #iterated(values: readonly Value[]): Iterator<unknown> {
    this.#handle.log(this.#sql, values);
    const makerFor = (columns: readonly string[]): RowMaker => this.#rowMaker(columns);
    return this.#handle.connection.iterate(this.#sql, values, this.#isSafe, makerFor);
  }

  #rowMaker(columns: readonly string[]): RowMaker {
    const isSafe = this.#isSafe;
    switch (this.#mode) {
      case 'flat':
        return flatRows(columns, isSafe);
      case 'pluck':
        return (row) => driverValue(row[0], isSafe);
      case 'raw':
        return (row) => toDriverValues(row, isSafe);
      case 'expand':
        return expandedRows(this.#handle.connection.columns(this.#sql), isSafe);
    }
  }

  run(...args: unknown[]): Types.RunResult {
    const handle = this.#handle;
    handle.checkUsable();
    this.#checkIdle();
    handle.checkWritable();
    const values = this.#valuesOf(args);
    handle.log(this.#sql, values);
    const { changes, lastInsertRowid } = handle.connection.run(this.#sql, values, NO_ROWS);
    return {
      changes: classify(this.#sql).isDml ? changes : 0,
      lastInsertRowid: this.#isSafe ? lastInsertRowid : Number(lastInsertRowid),
    };
  }

  get(...args: unknown[]): unknown {
    return this.#rows('first', this.#beginQuery(args))[0];
  }

  all(...args: unknown[]): unknown[] {
    return this.#rows('all', this.#beginQuery(args));
  }

  iterate(...args: unknown[]): IterableIterator<unknown> {
    const values = this.#beginQuery(args);
    const handle = this.#handle;
    let rows: Iterator<unknown> | undefined;
    let isOpen = true;
    const finish = (): IteratorResult<unknown> => {
      handle.checkNotBusy();
      if (isOpen) {
        isOpen = false;
        this.#isIterating = false;
        handle.iterators--;
        rows?.return?.();
      }
      return { value: undefined, done: true };
    };
    const next = (): IteratorResult<unknown> => {
      handle.checkNotBusy();
      let step: IteratorResult<unknown> | undefined;
      try {
        if (isOpen) rows ??= this.#iterated(values);
        step = rows?.next();
      } catch (error) {
        finish();
        throw error;
      }
      return step?.done === false ? step : finish();
    };
    this.#isIterating = true;
    handle.iterators++;
    const iterator = { statement: this, next, return: finish, [Symbol.iterator]: () => iterator };
    return iterator;
  }

  bind(...args: unknown[]): this {
    if (this.#bound !== undefined) {
      throw new TypeError('The bind() method can only be invoked once per statement object');
    }
    this.#handle.checkUsable();
    this.#checkIdle();
    this.#bound = boundValues(this.#names, args);
    return this;
  }

  #switchMode(mode: Mode, args: readonly unknown[]): this {
    this.#checkReader(mode);
    this.#checkIdle();
    if (switchOf(args)) this.#mode = mode;
    else if (this.#mode === mode) this.#mode = 'flat';
    return this;
  }

  pluck(...args: unknown[]): this {
    return this.#switchMode('pluck', args);
  }

  expand(...args: unknown[]): this {
    return this.#switchMode('expand', args);
  }

  raw(...args: unknown[]): this {
    return this.#switchMode('raw', args);
  }

  safeIntegers(...args: unknown[]): this {
    this.#checkIdle();
    this.#isSafe = switchOf(args);
    return this;
  }

  columns(): Types.ColumnDefinition[] {
    this.#checkReader('columns');
    this.#handle.checkUsable();
    return this.#handle.connection.columns(this.#sql).map((column) => ({ ...column }));
  }

  toString(): string {
    const isBound = this.#bound !== undefined && this.#handle.connection.isOpen;
    return isBound ? expanded(this.#sql, this.#bound ?? []) : this.source;
  }
}
