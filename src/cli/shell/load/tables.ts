import { quoteIdentifier, tablesBehind } from '../../../common/sql/index.ts';
import type { Queries } from './row-reader.ts';

/** Returns the columns that an INSERT without a column list fills. */
export async function columnNames(connection: Queries, table: string): Promise<string[]> {
  const sql = 'SELECT name FROM pragma_table_info(?)';
  return (await connection.query<{ name: string }>(sql, [table])).map(({ name }) => name);
}

export async function countRows(connection: Queries, table: string): Promise<number> {
  const [{ n }] = await connection.query<{ n: number }>(
    `SELECT count(*) AS n FROM ${quoteIdentifier(table)}`,
  );
  return n;
}

/** Returns the table that a full-text index names as its content, or the tables behind that view. */
export async function contentTables(connection: Queries, content: string): Promise<string[]> {
  const schema = await connection.query<{ type: string; name: string; sql: string }>(
    "SELECT type, name, sql FROM sqlite_schema WHERE type IN ('table', 'view')",
  );
  return tablesBehind(content, schema);
}
