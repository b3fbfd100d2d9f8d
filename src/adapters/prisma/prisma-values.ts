import { ExactValues, hasHiddenRowid } from '../../client/index.ts';
import type { ResultSet } from '../../client/public.ts';
import { fromTemporal, isDate } from '../../common/base/index.ts';
import type { Value } from '../../common/base/public.ts';
import { asNumber, boundArguments, rowArrays } from '../connection/index.ts';
import { COLUMN_TYPES, type ColumnType, type SqlQuery, type SqlResultSet } from './prisma-types.ts';

/** How dates are stored: as ISO 8601 strings, or as milliseconds since 1970, as Prisma did before version 7. */
export type TimestampFormat = 'iso8601' | 'unixepoch-ms';

/** Maps declared column types, as Prisma or other programs write them, to Prisma's types. */
const DECLARED: Readonly<Record<string, ColumnType>> = {
  DECIMAL: COLUMN_TYPES.numeric,
  FLOAT: COLUMN_TYPES.float,
  DOUBLE: COLUMN_TYPES.double,
  'DOUBLE PRECISION': COLUMN_TYPES.double,
  NUMERIC: COLUMN_TYPES.double,
  REAL: COLUMN_TYPES.double,
  TINYINT: COLUMN_TYPES.int32,
  SMALLINT: COLUMN_TYPES.int32,
  MEDIUMINT: COLUMN_TYPES.int32,
  INT: COLUMN_TYPES.int32,
  INTEGER: COLUMN_TYPES.int32,
  BIGINT: COLUMN_TYPES.int64,
  'UNSIGNED BIG INT': COLUMN_TYPES.int64,
  INT8: COLUMN_TYPES.int64,
  DATETIME: COLUMN_TYPES.dateTime,
  TIMESTAMP: COLUMN_TYPES.dateTime,
  TIME: COLUMN_TYPES.time,
  DATE: COLUMN_TYPES.date,
  TEXT: COLUMN_TYPES.text,
  CLOB: COLUMN_TYPES.text,
  VARCHAR: COLUMN_TYPES.text,
  BLOB: COLUMN_TYPES.bytes,
  BOOLEAN: COLUMN_TYPES.boolean,
  JSONB: COLUMN_TYPES.json,
};

/** Format of CURRENT_TIMESTAMP, in UTC. */
const SQL_TIMESTAMP = /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(?:\.\d+)?$/;

export function toPrismaResult(result: ResultSet): SqlResultSet {
  const { columns, columnTypes: declared } = result;
  const lastInsertRowid = hasHiddenRowid(result) ? undefined : result.lastInsertRowid;
  const values = rowArrays(result.rows, columns);
  const columnTypes = declared.map(
    (type, index) => DECLARED[type.toUpperCase()] ?? typeOf(values, index),
  );
  const rows = values.map((row) => row.map((value, index) => toPrisma(value, columnTypes[index])));
  const set = { columnNames: columns, columnTypes, rows };
  return lastInsertRowid === undefined ? set : { ...set, lastInsertId: String(lastInsertRowid) };
}

/** Infers the type of a column without a known declared type, such as an expression, from its first non-NULL value. */
function typeOf(rows: readonly Value[][], index: number): ColumnType {
  const values = rows.map((row) => row[index]).filter((value) => value !== null);
  // Among integers, one beyond 2^53 decides. It would otherwise reach the application as a string.
  switch (typeof (values.find((value) => !Number.isSafeInteger(value)) ?? values[0])) {
    case 'string':
      return COLUMN_TYPES.text;
    case 'bigint':
      return COLUMN_TYPES.int64;
    case 'number':
      return COLUMN_TYPES.unknownNumber;
    case 'object':
      return COLUMN_TYPES.bytes;
    default:
      return COLUMN_TYPES.int32;
  }
}

function toPrisma(stored: Value, type: ColumnType): unknown {
  const value = typeof stored === 'bigint' ? asNumber(stored) : stored;
  if (type === COLUMN_TYPES.dateTime) {
    if (typeof value === 'number') return new Date(value).toISOString();
    if (typeof value === 'string' && SQL_TIMESTAMP.test(value))
      return `${value.replace(' ', 'T')}Z`;
  }
  // SQLite keeps a fraction even in an integer column, and Prisma cannot make a BigInt of one.
  const isInteger = type === COLUMN_TYPES.int32 || type === COLUMN_TYPES.int64;
  if (isInteger && typeof value === 'number') return Math.trunc(value);
  // Prisma expects large integers as strings.
  return typeof value === 'bigint' ? String(value) : value;
}

/** Converts Prisma's arguments to SQL values. The arguments are JSON values, and `argTypes` gives their types. */
export function toArguments(
  { sql, args, argTypes }: SqlQuery,
  dates: TimestampFormat,
  driverDefaults = false,
): unknown[] {
  const values = args.map((value, index) => toArgument(value, argTypes[index]?.scalarType, dates));
  if (driverDefaults) return boundArguments(sql, values, true) as unknown[];
  const isDecimal = (index: number): boolean =>
    argTypes[index]?.scalarType === 'decimal' && typeof args[index] === 'string';
  if (!values.some((value, index) => isDecimal(index) && Number.isInteger(value))) return values;
  // A DECIMAL column stores 7.0 as an integer, so `{ divide: 2 }` gives 3.5 only if its 2 is bound as a float.
  return ExactValues.from(values, (value, index) => {
    const isInteger = typeof value === 'boolean' || Number.isSafeInteger(value);
    return isInteger && !isDecimal(index) ? BigInt(Number(value)) : value;
  });
}

function toArgument(value: unknown, type: string | undefined, dates: TimestampFormat): unknown {
  if (typeof value === 'string') {
    switch (type) {
      case 'int':
      case 'float':
      case 'decimal':
        return Number(value);
      case 'bigint':
        return BigInt(value);
      case 'bytes':
        return Buffer.from(value, 'base64');
      case 'datetime':
        return toTimestamp(new Date(value), dates);
    }
  }
  const date = fromTemporal(value);
  return isDate(date) ? toTimestamp(date, dates) : value;
}

/** Writes dates like Prisma's other SQLite adapters, so that they can be compared with existing ones. */
function toTimestamp(date: Date, dates: TimestampFormat): number | string {
  return dates === 'iso8601' ? date.toISOString().replace('Z', '+00:00') : date.getTime();
}
