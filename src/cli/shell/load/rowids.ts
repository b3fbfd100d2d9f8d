import { QuorateError } from '../../../common/base/index.ts';
import {
  foldCase,
  fts5ContentOption,
  insertTarget,
  quoteIdentifier,
  ROWID_NAMES,
  sameName,
} from '../../../common/sql/index.ts';
import type { Queries } from './row-reader.ts';
import { contentTables } from './tables.ts';

/** Finds an ordinary table with rowids, unless it has an INTEGER PRIMARY KEY. Any other primary key has an index. */
const HIDDEN_ROWID = `SELECT 1 FROM pragma_table_list(?1) WHERE schema = 'main' AND type = 'table' AND NOT wr
  AND (NOT EXISTS (SELECT 1 FROM pragma_table_info(?1) WHERE pk)
    OR EXISTS (SELECT 1 FROM pragma_index_list(?1) WHERE origin = 'pk'))`;

/** Whether a table has rowids that none of its columns holds, so that a dump loses them unless it names them. */
export async function hasHiddenRowids(connection: Queries, table: string): Promise<boolean> {
  return (await connection.first(HIDDEN_ROWID, [table])) !== undefined;
}

/** Whether a virtual table may refer to the rows of a table by their `rowid`: it names that table, or has one of the numbers. */
export async function mayReferTo(
  connection: Queries,
  virtual: { readonly name: string; readonly sql: string },
  table: string,
  rowid: string,
): Promise<boolean> {
  const content = fts5ContentOption(virtual.sql);
  if (content)
    return (await contentTables(connection, content)).some((each) => sameName(each, table));
  const shared = `SELECT 1 FROM ${quoteIdentifier(virtual.name)} AS own
    WHERE EXISTS (SELECT 1 FROM ${quoteIdentifier(table)} AS other WHERE other.${rowid} = own.rowid) LIMIT 1`;
  try {
    return (await connection.first(shared)) !== undefined;
  } catch (error) {
    // Some virtual tables cannot list their rows, such as a contentless index with columnsize=0.
    if (error instanceof QuorateError && error.code === 'SQLITE_ERROR') return true;
    throw error;
  }
}

/** The dumps of sqlite3, and ours up to 0.6.0, may list a table's rows in the order of an index that has all stored columns. */
export async function mayBeReordered(connection: Queries, table: string): Promise<boolean> {
  const covering = `SELECT 1 FROM pragma_index_list(?1) AS list WHERE NOT partial AND NOT EXISTS (
    SELECT name FROM pragma_table_info(?1) EXCEPT SELECT name FROM pragma_index_info(list.name))`;
  return (await connection.first(covering, [table])) !== undefined;
}

/** Knows which tables have the rowids that they had in the source of a dump. */
export class KeptRowids {
  /** The tables that the dump has filled, and whether its INSERTs name the rowid. */
  readonly #filled = new Map<string, boolean>();

  /** Notes an INSERT into a table, whose name is folded. */
  note(table: string, insert: string): void {
    // Python creates a virtual table with an INSERT into sqlite_master.
    if (this.#filled.has(table) || table.startsWith('sqlite_')) return;
    const columns = insertTarget(insert)?.columns;
    this.#filled.set(
      table,
      ROWID_NAMES.some((name) => columns?.has(name)),
    );
  }

  clear(): void {
    this.#filled.clear();
  }

  /** Whether these tables have kept their rowids. Default: all that the dump has filled. */
  async areKept(
    connection: Queries,
    tables: Iterable<string> = this.#filled.keys(),
  ): Promise<boolean> {
    for (const table of tables) {
      if (this.#filled.get(foldCase(table)) || !(await hasHiddenRowids(connection, table)))
        continue;
      const row = await connection.first(`SELECT 1 FROM ${quoteIdentifier(table)} LIMIT 1`);
      if (row !== undefined) return false;
    }
    return true;
  }
}
