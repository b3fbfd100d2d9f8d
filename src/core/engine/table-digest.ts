import { COLUMN_TYPE } from '../../common/base/index.ts';
import { quoteIdentifier, type TableDigest } from '../../common/sql/index.ts';
import { columnsOf } from './logged-tables.ts';
import { NestedQuery, type RawConnection } from './nested-query.ts';
import type { Pointer } from './sqlite-exports.ts';
import type { SqliteLibrary } from './sqlite-library.ts';

/** The parameters of the 32-bit FNV-1a hash. */
const FNV_BASIS = 0x811c9dc5;
const FNV_PRIME = 0x01000193;

/** Reads a whole table. The result does not depend on the order of its rows. Throws SqlError. */
export function digestOf(connection: RawConnection, table: string): TableDigest {
  const names = columnsOf(connection, table)
    .filter(({ kind }) => kind !== 'virtual')
    .map(({ name }) => name);
  const sql = `select ${names.map(quoteIdentifier).join(', ')} from main.${quoteIdentifier(table)}`;
  const sums = new Uint32Array(names.length);
  let rows = 0;
  const query = new NestedQuery(connection, sql, []);
  try {
    query.run(() => {
      rows++;
      for (let i = 0; i < sums.length; i++) sums[i] += hashOf(connection.library, query.value(i));
    });
  } finally {
    query.end();
  }
  return { rows, columns: names.map((name, i) => [name.toLowerCase(), sums[i]]) };
}

/** Whether two tables have as many rows, and the same values in the columns that both have. */
export function haveSameRows(one: TableDigest, other: TableDigest): boolean {
  const sums = new Map(other.columns);
  return (
    one.rows === other.rows && one.columns.every(([name, sum]) => (sums.get(name) ?? sum) === sum)
  );
}

function hashOf(library: SqliteLibrary, value: Pointer): number {
  const { exports, out } = library;
  const type = exports.sqlite3_value_type(value);
  if (type === COLUMN_TYPE.text || type === COLUMN_TYPE.blob) {
    const at = exports.sqlite3_value_blob(value);
    const length = at === 0 ? 0 : exports.sqlite3_value_bytes(value);
    return hashOfBytes(type, library.bytes, at, length);
  }
  if (type === COLUMN_TYPE.null) return hashOfBytes(type, library.bytes, out, 0);
  const number = exports.sqlite3_value_double(value);
  // Listeners get 1 and 1.0 as the same number, so a column may change between INTEGER and REAL.
  const isDouble = type === COLUMN_TYPE.float || Number.isSafeInteger(number);
  if (isDouble) library.buffer.writeDoubleLE(number, out);
  else library.buffer.writeBigInt64LE(exports.sqlite3_value_int64(value), out);
  return hashOfBytes(isDouble ? COLUMN_TYPE.float : type, library.bytes, out, 8);
}

function hashOfBytes(type: number, bytes: Uint8Array, at: Pointer, length: number): number {
  let hash = Math.imul(FNV_BASIS ^ type, FNV_PRIME);
  for (let i = at; i < at + length; i++) hash = Math.imul(hash ^ bytes[i], FNV_PRIME);
  // Mix once more, or the sums for 'a' and 'd' and for 'b' and 'c' could be equal: FNV is almost linear in the last byte.
  hash = Math.imul(hash ^ (hash >>> 15), FNV_PRIME);
  return hash ^ (hash >>> 13);
}
