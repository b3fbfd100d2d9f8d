import { isBytes, type Value } from '../../../common/base/index.ts';
import {
  formatBlob,
  quoteIdentifier,
  sqlValue,
  storedTextValue,
} from '../../../common/sql/index.ts';
import type { Queries } from './row-reader.ts';

/*
 * SQLite stores any bytes as a string, and old files often contain Latin-1. The client decodes strings as UTF-8, which
 * would replace such bytes. A dump therefore reads strings as blobs, with a first byte that tells them from real blobs.
 */

const TEXT_MARK = 't';

/** Yields each row of a table as SQL, in parentheses. `columns` are quoted. The rows are in the order of `rowid`, if given. */
export async function* literalRows(
  connection: Queries,
  table: string,
  columns: readonly string[],
  {
    rowid,
    signal,
  }: { readonly rowid?: string | undefined; readonly signal?: AbortSignal | undefined } = {},
): AsyncGenerator<string> {
  const order = rowid === undefined ? '' : ` ORDER BY ${rowid}`;
  const select = `SELECT ${columns.map(exactColumn).join(',')} FROM ${quoteIdentifier(table)}${order}`;
  for await (const row of connection.stream(select, [], { integers: 'bigint', signal })) {
    yield `(${Array.from(row, exactLiteral).join(',')})`;
  }
}

/** Returns the expression that selects a column for `exactLiteral`. */
function exactColumn(column: string): string {
  const marked = (mark: string): string => `CAST('${mark}' || ${column} AS BLOB)`;
  return `CASE typeof(${column}) WHEN 'text' THEN ${marked(TEXT_MARK)} WHEN 'blob' THEN ${marked('b')} ELSE ${column} END`;
}

/** Returns SQL for a value that `exactColumn` has selected, with the same type and the same bytes. */
function exactLiteral(value: Value): string {
  if (!isBytes(value)) return sqlValue(value);
  const bytes = value.subarray(1);
  return value[0] === TEXT_MARK.charCodeAt(0) ? storedTextValue(bytes) : formatBlob(bytes);
}
