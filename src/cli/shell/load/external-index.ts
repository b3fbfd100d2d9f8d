import { type DatabaseConnection, writeShadowTables } from '../../../client/index.ts';
import { QuorateError } from '../../../common/base/index.ts';
import { fts5Option, plainIdentifier, ROWID_NAMES, sameName } from '../../../common/sql/index.ts';
import type { ExternalIndex } from '../../../host/index.ts';
import type { Queries } from './row-reader.ts';
import type { KeptRowids } from './rowids.ts';
import { columnNames, contentTables, countRows } from './tables.ts';

/** The errors of a leader that does not let this client write to shadow tables, and that of a damaged index. */
const NOT_LOADED = ['FORBIDDEN', 'NOT_SUPPORTED', 'SQLITE_ERROR', 'SQLITE_CORRUPT'];

/** Returns the SQL for one of FTS5's commands. */
export function fts5Command(
  name: string,
  command: 'rebuild' | 'delete-all' | 'integrity-check',
): string {
  const table = plainIdentifier(name);
  return `INSERT INTO ${table}(${table}) VALUES('${command}')`;
}

/** Returns the number of rows in a full-text index; undefined if the index keeps no list of them. */
export async function indexedRows(
  connection: Queries,
  name: string,
  create: string,
): Promise<number | undefined> {
  return fts5Option(create, 'columnsize') === '0'
    ? undefined
    : await countRows(connection, `${name}_docsize`);
}

/** Returns the columns of an index that its content table lacks. Only triggers can fill them, so 'rebuild' fails. */
export async function computedColumns(
  connection: Queries,
  index: string,
  content: string,
): Promise<string[]> {
  const known = [...ROWID_NAMES, ...(await readableColumns(connection, content))];
  const columns = await columnNames(connection, index);
  return columns.filter((column) => !known.some((each) => sameName(each, column)));
}

async function readableColumns(connection: Queries, table: string): Promise<string[]> {
  const sql = 'SELECT name FROM pragma_table_xinfo(?)';
  return (await connection.query<{ name: string }>(sql, [table])).map(({ name }) => name);
}

/** Whether the numbers in a dumped index still stand for the same rows. A contentless index may refer to any table. */
export async function keepsNumbers(
  connection: Queries,
  { content, key }: ExternalIndex,
  rowids: KeptRowids,
): Promise<boolean> {
  if (content === '') return await rowids.areKept(connection);
  const tables = await contentTables(connection, content);
  const isTable = tables.some((table) => sameName(table, content));
  if (isTable && (await readableColumns(connection, content)).some((each) => sameName(each, key)))
    return true;
  return await rowids.areKept(connection, tables);
}

/**
 * Makes an index exactly what it was in the source, with the `inserts` that fill its shadow tables. Returns the error if
 * the leader does not allow that, or finds the index damaged. The index is then as before.
 */
export async function loadUnchanged(
  connection: DatabaseConnection,
  name: string,
  inserts: readonly string[],
): Promise<QuorateError | undefined> {
  let refusal: QuorateError | undefined;
  await connection.execute('SAVEPOINT dumped_index');
  try {
    await connection.execute(fts5Command(name, 'delete-all'));
    for (const insert of inserts) await writeShadowTables(connection, insert);
    await connection.execute(fts5Command(name, 'integrity-check'));
  } catch (error) {
    if (!(error instanceof QuorateError) || !NOT_LOADED.includes(error.code)) throw error;
    refusal = error;
    await connection.execute('ROLLBACK TO dumped_index');
  }
  await connection.execute('RELEASE dumped_index');
  return refusal;
}
