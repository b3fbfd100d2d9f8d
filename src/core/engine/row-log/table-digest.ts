import { COLUMN_TYPE } from '../../../common/base/index.ts';
import {
  foldCase,
  quoteIdentifier,
  sameName,
  type TableDigest,
} from '../../../common/sql/index.ts';
import { NestedQuery, type RawConnection } from '../nested-query.ts';
import type { Pointer } from '../wasm/sqlite-exports.ts';
import type { SqliteLibrary } from '../wasm/sqlite-library.ts';
import { columnsOf } from './logged-tables.ts';

/** The parameters of the 32-bit FNV-1a hash. */
const FNV_BASIS = 0x811c9dc5;
const FNV_PRIME = 0x01000193;
/** 2^32 divided by the golden ratio, the usual factor of multiplicative hashing. */
const MIXING_FACTOR = 0x9e3779b1;

const PRIMARY_KEY = "select name from pragma_table_xinfo(?, 'main') where pk > 0";

/** Reads a whole table. The result does not depend on the order of its rows. Throws SqlError. */
export function digestOf(connection: RawConnection, table: string): TableDigest {
  const primaryKey = NestedQuery.texts(connection, PRIMARY_KEY, table);
  const plain = columnsOf(connection, table).filter(({ kind }) => kind === 'plain');
  const key = primaryKey.length > 0 ? primaryKey : plain.map(({ name }) => name);
  return digestByKey(connection, table, key);
}

/** Whether a table has the key and the rows of `digest`, with the same values in the columns that both have. */
export function hasRowsOf(connection: RawConnection, table: string, digest: TableDigest): boolean {
  const names = storedNames(connection, table);
  if (!digest.key.every((column) => names.some((name) => sameName(name, column)))) return false;
  const { rows, columns } = digestByKey(connection, table, digest.key);
  const sums = new Map(columns);
  return (
    rows === digest.rows && digest.columns.every(([name, sum]) => (sums.get(name) ?? sum) === sum)
  );
}

function storedNames(connection: RawConnection, table: string): string[] {
  return columnsOf(connection, table)
    .filter(({ kind }) => kind !== 'virtual')
    .map(({ name }) => name);
}

/** Each value counts together with the key of its row, so that a checksum changes if values move between rows. */
function digestByKey(
  connection: RawConnection,
  table: string,
  key: readonly string[],
): TableDigest {
  const names = storedNames(connection, table);
  const keyPositions = key.map((column) => names.findIndex((name) => sameName(name, column)));
  const sql = `select ${names.map(quoteIdentifier).join(', ')} from main.${quoteIdentifier(table)}`;
  const sums = new Uint32Array(names.length);
  let rows = 0;
  const query = new NestedQuery(connection, sql, []);
  try {
    query.run(() => {
      rows++;
      const hashes = names.map((_, i) => hashOf(connection.library, query.value(i)));
      const keyHash = keyPositions.reduce((hash, i) => combined(hash, hashes[i]), FNV_BASIS);
      for (let i = 0; i < sums.length; i++) sums[i] += combined(keyHash, hashes[i]);
    });
  } finally {
    query.end();
  }
  return { rows, key, columns: names.map((name, i) => [foldCase(name), sums[i]]) };
}

function combined(first: number, second: number): number {
  return mixed(mixed(first) + second);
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
  return hash;
}

/** Spreads each bit over the whole hash. FNV alone is almost linear, so sums of different values could be equal. */
function mixed(hash: number): number {
  const once = Math.imul(hash ^ (hash >>> 16), MIXING_FACTOR);
  const twice = Math.imul(once ^ (once >>> 15), MIXING_FACTOR);
  return twice ^ (twice >>> 16);
}
