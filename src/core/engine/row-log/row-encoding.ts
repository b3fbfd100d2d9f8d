import { COLUMN_TYPE, escapedForJson, SQLITE, shortText } from '../../../common/base/index.ts';
import type { Pointer } from '../wasm/sqlite-exports.ts';
import { type SqliteLibrary, sqliteError } from '../wasm/sqlite-library.ts';

/** Column values larger than this are not logged, since the log entry might exceed SQLite's maximum row size. */
export const VALUE_BYTES = 1_000_000;
/** Stands for a value that is not logged. */
const LEFT_OUT = '"?"';

/** Returns a column of a row as an sqlite3_value; undefined = the column has no value. */
export type RowValues = (column: number) => Pointer | undefined;

/** Encodes a row for the row log, as a JSON list with a string for each of its `count` columns. */
export function encodeRow(library: SqliteLibrary, count: number, values: RowValues): string {
  let encoded = '[';
  for (let column = 0; column < count; column++) {
    const value = values(column);
    if (column > 0) encoded += ',';
    encoded += value === undefined ? LEFT_OUT : encodeValue(library, value);
  }
  return `${encoded}]`;
}

/** Returns a JSON string: `t` followed by the content for a text, and an SQL literal for the other types. */
function encodeValue(library: SqliteLibrary, value: Pointer): string {
  const { exports } = library;
  const type = exports.sqlite3_value_type(value);
  if (type === COLUMN_TYPE.null) return '"NULL"';
  if (type === COLUMN_TYPE.integer) {
    // A number is formatted much faster than a bigint.
    const rounded = exports.sqlite3_value_double(value);
    return `"${Number.isSafeInteger(rounded) ? rounded : exports.sqlite3_value_int64(value)}"`;
  }
  if (type === COLUMN_TYPE.float) return `"${floatLiteral(exports.sqlite3_value_double(value))}"`;
  const bytes = exports.sqlite3_value_bytes(value);
  if (bytes > VALUE_BYTES) return LEFT_OUT;
  // This call gives the bytes of a text too, without copying them to add a terminating zero.
  const at = exports.sqlite3_value_blob(value);
  if (at === 0 && bytes > 0) throw sqliteError(SQLITE.NOMEM, 'out of memory');
  if (type === COLUMN_TYPE.blob)
    return `"X'${library.buffer.toString('hex', at, at + bytes).toUpperCase()}'"`;
  const text =
    shortText(library.bytes, at, bytes) ?? library.buffer.toString('utf8', at, at + bytes);
  return `"t${escapedForJson(text)}"`;
}

/** Returns a literal that readers cannot mistake for an integer. */
function floatLiteral(number: number): string {
  if (!Number.isFinite(number)) return number > 0 ? '9.0e+999' : '-9.0e+999';
  if (Object.is(number, -0)) return '-0.0';
  const text = `${number}`;
  return Number.isInteger(number) && !text.includes('e') ? `${text}.0` : text;
}
