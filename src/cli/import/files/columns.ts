import type { DatabaseConnection } from '../../../client/index.ts';
import { foldCase, quoteIdentifier, sameName } from '../../../common/sql/index.ts';
import { holdsTimes } from '../values/index.ts';

/** So many rows show the format of a column's times. */
const SAMPLE_TIMES = 1000;

export interface TableColumn {
  readonly name: string;
  readonly type: string;
  /** SQLite accepts no value for a generated column. */
  readonly isGenerated: boolean;
  /** The first values of a column of times or days. */
  readonly storedTimes?: readonly string[] | undefined;
}

/** Returns no columns if the table does not exist. */
export async function columnsOf(
  connection: DatabaseConnection,
  table: string,
): Promise<TableColumn[]> {
  const rows = await connection.query<{ name: string; type: string; hidden: number }>(
    // Leave out hidden columns of virtual tables, as `SELECT *` does.
    'SELECT name, type, hidden FROM pragma_table_xinfo(?) WHERE hidden <> 1',
    [table],
  );
  const columns: TableColumn[] = [];
  for (const { name, type, hidden } of rows) {
    const storedTimes = holdsTimes(type) ? await timesIn(connection, table, name) : undefined;
    columns.push({ name, type, isGenerated: hidden > 1, storedTimes });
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

/** People write "First Name" for first_name, and "E-Mail" for email. */
function loose(name: string): string {
  return name
    .normalize()
    .toLowerCase()
    .replace(/[^\p{L}\p{M}\p{N}]/gu, '');
}

/** Returns the column with this name, or else the only one that differs in case, spaces and punctuation. */
export function columnNamed(
  columns: readonly TableColumn[],
  name: string,
): TableColumn | undefined {
  const exact = columns.find((column) => sameName(column.name.trim(), name.trim()));
  const wanted = loose(name);
  if (exact !== undefined || wanted === '') return exact;
  const similar = columns.filter((column) => loose(column.name) === wanted);
  return similar.length === 1 ? similar[0] : undefined;
}

export function namesOf(columns: readonly TableColumn[]): string {
  return columns.map(({ name }) => name).join(', ');
}

/** Returns the columns of a new table. Empty and repeated names get a number. */
export function newColumnsOf(names: readonly string[], type: string): TableColumn[] {
  const taken = new Set<string>();
  return names.map((given, index) => {
    const base = given.trim() || `column${index + 1}`;
    let name = base;
    for (let i = 2; taken.has(foldCase(name)); i++) name = `${base}_${i}`;
    taken.add(foldCase(name));
    return { name, type, isGenerated: false };
  });
}

export function creationOf(table: string, columns: readonly TableColumn[]): string {
  const definitions = columns.map(({ name, type }) => `${quoteIdentifier(name)} ${type}`.trim());
  return `CREATE TABLE ${quoteIdentifier(table)}(${definitions.join(', ')})`;
}
