import { jsonValue, plainNames } from '../../client/index.ts';
import type {
  CallOptions,
  PlainRow,
  PlainRows,
  ResultSet as QuorateResult,
} from '../../client/public.ts';
import { isArrayBuffer, isBytes } from '../../common/base/index.ts';
import type { Value as QuorateValue } from '../../common/base/public.ts';
import type { IntMode, ResultSet, Row, Value } from './libsql-types.ts';

/** The values by name of each row that hides one of its columns. */
const completeRows = new WeakMap<Row, object>();

/** A result in the form of `@libsql/client`. With `intMode` 'number', an integer beyond 2^53 throws RangeError. */
export class Result implements ResultSet {
  columns: string[];
  columnTypes: string[];
  rows: Row[];
  rowsAffected: number;
  lastInsertRowid: bigint | undefined;

  constructor(source: QuorateResult<PlainRow>, intMode: IntMode, asArrays = false) {
    this.columns = source.columns;
    this.columnTypes = source.columnTypes;
    const arrays = valuesOf(source, intMode);
    this.rows = asArrays ? (arrays as (Value[] & Row)[]) : arrays.map(rowFactory(source.columns));
    this.rowsAffected = source.rowsAffected;
    // A concurrent transaction depends on a row id only if the application reads it.
    const { get } = Object.getOwnPropertyDescriptor(source, 'lastInsertRowid') ?? {};
    if (get === undefined) this.lastInsertRowid = source.lastInsertRowid;
    else
      Object.defineProperty(this, 'lastInsertRowid', { get: get.bind(source), enumerable: true });
  }

  toJSON(): unknown {
    return {
      columns: this.columns,
      columnTypes: this.columnTypes,
      rows: this.rows.map((row) => Array.from(row, toJson)),
      rowsAffected: this.rowsAffected,
      lastInsertRowid: this.lastInsertRowid?.toString() ?? null,
    };
  }
}

/** Returns the call options that make Quorate return rows and integers in the form that `Result` needs. */
export function optionsFor(intMode: IntMode): CallOptions & PlainRows {
  return { rows: 'plain', integers: intMode === 'number' ? 'auto' : 'bigint' };
}

/** Returns an object with each column of a row under its name, which is usually the row itself. */
export function namedValues(row: Row): object {
  return completeRows.get(row) ?? row;
}

function toJson(value: Value): unknown {
  return jsonValue(isArrayBuffer(value) ? new Uint8Array(value) : value);
}

/**
 * Returns a function that builds result rows as objects with a property for each column name. Drizzle and others read
 * rows like arrays, so a row also has `length` and indexes as non-enumerable properties. These hide a column with the
 * same name (such as "length"), except in the row's JSON and `namedValues`.
 */
function rowFactory(columns: readonly string[]): (values: readonly Value[]) => Row {
  const hides = columns.some((name) => name === 'length' || /^\d+$/.test(name));
  const named = [...new Set(columns)].map((name) => ({ name, position: columns.indexOf(name) }));
  // Assigning is much faster than defining, but would overwrite an index, or call the setter of `__proto__`.
  const mayAssign = !hides && !columns.includes('__proto__');
  return (values) => {
    const row = {} as Row;
    define(row, 'length', values.length, false);
    for (let index = 0; index < values.length; index++) define(row, index, values[index], false);
    for (const { name, position } of named) {
      if (mayAssign) row[name] = values[position];
      else if (!Object.hasOwn(row, name)) define(row, name, values[position], true);
    }
    if (hides) {
      const entries = named.map(({ name, position }) => [name, values[position]]);
      completeRows.set(row, Object.fromEntries(entries));
      if (!Object.hasOwn(row, 'toJSON')) define(row, 'toJSON', () => namedValues(row), false);
    }
    return row;
  };
}

function define(row: Row, name: PropertyKey, value: unknown, enumerable: boolean): void {
  Object.defineProperty(row, name, { value, writable: true, enumerable, configurable: true });
}

function valuesOf({ rows, columns }: QuorateResult<PlainRow>, intMode: IntMode): Value[][] {
  const names = plainNames(columns);
  return rows.map((row) => names.map((name) => toValue(row[name], intMode)));
}

function toValue(value: QuorateValue, intMode: IntMode): Value {
  if (typeof value === 'bigint') {
    if (intMode === 'string') return value.toString();
    if (intMode === 'bigint') return value;
    throw new RangeError(
      `the integer ${value} does not fit into a JavaScript number; use another intMode, or read it as a string with cast(column as text)`,
    );
  }
  // Copy a blob into an ArrayBuffer of its own, since its bytes are only a part of the response's buffer.
  return isBytes(value) ? new Uint8Array(value).buffer : value;
}
