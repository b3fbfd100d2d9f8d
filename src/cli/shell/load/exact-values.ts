import { isBytes, type Value } from '../../../common/base/index.ts';
import {
  formatBlob,
  quoteIdentifier,
  sqlValue,
  storedTextValue,
} from '../../../common/sql/index.ts';
import type { Queries } from './row-reader.ts';

/*
 * SQLite stores any bytes as a string, and old files often contain Latin-1. The client decodes strings as UTF-8, and puts
 * U+FFFD in place of such bytes. From the first row that has this character, a dump therefore reads strings as blobs,
 * with a first byte that tells them from real blobs. That takes about twice as long.
 */

const TEXT_MARK = 't';
const REPLACEMENT = '\ufffd';

interface LiteralOptions {
  /** The column that orders the rows. Without it, a second query might have another order, so only one is sent. */
  readonly rowid?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Calls `take` with each row of a table as SQL, in parentheses. `columns` are quoted. With `rowid`, the connection must be
 * in a transaction, since the table may be read twice.
 */
export async function forEachLiteralRow(
  connection: Queries,
  table: string,
  columns: readonly string[],
  { rowid, signal }: LiteralOptions,
  take: (row: string) => void,
): Promise<void> {
  const order = rowid === undefined ? '' : ` ORDER BY ${rowid}`;
  const read = (expression: (column: string) => string, skipped: number) => {
    const list = columns.map((column, i) => `${expression(column)} AS v${i}`).join(',');
    const select = `SELECT ${list} FROM ${quoteIdentifier(table)}${order} LIMIT -1 OFFSET ${skipped}`;
    return connection.stream(select, [], { integers: 'bigint', signal });
  };
  let taken = 0;
  if (rowid !== undefined) {
    let isExact = true;
    const plainColumn = (await keepsNul(connection)) ? (column: string) => column : withoutNul;
    for await (const row of read(plainColumn, 0)) {
      // Read on to the end, because leaving the loop would cancel the query, which can end its transaction.
      if (!isExact) continue;
      const values = Object.values(row);
      isExact = !values.some(mayBeAltered);
      if (!isExact) continue;
      take(tuple(values, sqlValue));
      taken++;
    }
    if (isExact) return;
  }
  for await (const row of read(exactColumn, taken)) take(tuple(Object.values(row), exactLiteral));
}

function tuple(values: readonly Value[], literal: (value: Value) => string): string {
  let text = `(${literal(values[0])}`;
  for (let i = 1; i < values.length; i++) text += `,${literal(values[i])}`;
  return `${text})`;
}

function mayBeAltered(value: Value): boolean {
  return typeof value === 'string' && value.includes(REPLACEMENT);
}

/** Whether strings arrive whole. dqlite's protocol cuts them at a NUL. */
async function keepsNul(connection: Queries): Promise<boolean> {
  const probe = await connection.first<{ text: string }>('SELECT char(0) AS text');
  return probe?.text === '\0';
}

/** Selects a column so that a string with a NUL counts as undecodable. This doubles the time of the query. */
function withoutNul(column: string): string {
  return `CASE WHEN typeof(${column}) = 'text' AND instr(${column}, char(0)) THEN '${REPLACEMENT}' ELSE ${column} END`;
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
