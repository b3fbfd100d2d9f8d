import type { DatabaseConnection } from '../../../client/index.ts';
import { quoteIdentifier } from '../../../common/sql/index.ts';
import { holdsTimes } from '../values/index.ts';

/** So many rows show the format of a column's times. */
const SAMPLE_TIMES = 1000;

export interface TableColumn {
  readonly name: string;
  readonly type: string;
  /** Whether the file's cells for it are not stored: it is generated, or --omit names it. */
  readonly isIgnored: boolean;
  readonly isPrimaryKey?: boolean;
  /** The first values of a column of times or days. */
  readonly storedTimes?: readonly string[] | undefined;
}

/** Returns no columns if the table does not exist. */
export async function columnsOf(
  connection: DatabaseConnection,
  table: string,
): Promise<TableColumn[]> {
  const rows = await connection.query<{ name: string; type: string; hidden: number; pk: number }>(
    // Leave out hidden columns of virtual tables, as `SELECT *` does.
    'SELECT name, type, hidden, pk FROM pragma_table_xinfo(?) WHERE hidden <> 1',
    [table],
  );
  const columns: TableColumn[] = [];
  for (const { name, type, hidden, pk } of rows) {
    const storedTimes = holdsTimes(type) ? await timesIn(connection, table, name) : undefined;
    columns.push({ name, type, isIgnored: hidden > 1, isPrimaryKey: pk > 0, storedTimes });
  }
  return columns;
}

/** Limits the rows that are read, so that a large table with few times is not scanned. An index would begin with the NULLs. */
async function timesIn(
  connection: DatabaseConnection,
  table: string,
  column: string,
): Promise<string[]> {
  const first = `SELECT ${quoteIdentifier(column)} AS time FROM ${quoteIdentifier(table)} NOT INDEXED LIMIT ${SAMPLE_TIMES}`;
  const rows = await connection.query<{ text: string }>(
    `SELECT CAST(time AS TEXT) AS text FROM (${first}) WHERE time <> ''`,
  );
  return rows.map(({ text }) => text);
}

/** SQLite counts no changes for a view, whose triggers store the rows. */
export async function isView(connection: DatabaseConnection, table: string): Promise<boolean> {
  const view = "SELECT 1 FROM pragma_table_list(?) WHERE type = 'view'";
  return (await connection.first(view, [table])) !== undefined;
}

export function namesOf(columns: readonly TableColumn[]): string {
  return columns.map(({ name }) => name).join(', ');
}

export function creationOf(table: string, columns: readonly TableColumn[]): string {
  const definitions = columns.map(({ name, type }) => `${quoteIdentifier(name)} ${type}`.trim());
  return `CREATE TABLE ${quoteIdentifier(table)}(${definitions.join(', ')})`;
}
