import { must } from '../../common/base/index.ts';
import type { Connection, DoubleQuotes } from '../../core/engine/index.ts';

/** Runs a query, and returns its rows with every value as a string. Throws SQLite's errors. */
export function textRows(connection: Connection, sql: string, quotes?: DoubleQuotes): string[][] {
  const statement = must(connection.prepare(sql, quotes));
  try {
    const rows: string[][] = [];
    while (statement.step()) {
      rows.push(Array.from({ length: statement.columnCount }, (_, i) => statement.text(i)));
    }
    return rows;
  } finally {
    statement.release();
  }
}
