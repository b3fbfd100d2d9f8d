import type { Executor } from '../../../client/index.ts';
import { foldCase, insertTarget, quoteIdentifier, ROWID_NAMES } from '../../../common/sql/index.ts';

/** Finds an ordinary table with rowids, unless it has an INTEGER PRIMARY KEY. Any other primary key has an index. */
const HIDDEN_ROWID = `SELECT 1 FROM pragma_table_list(?1) WHERE schema = 'main' AND type = 'table' AND NOT wr
  AND (NOT EXISTS (SELECT 1 FROM pragma_table_info(?1) WHERE pk)
    OR EXISTS (SELECT 1 FROM pragma_index_list(?1) WHERE origin = 'pk'))`;

/** Whether a table has rowids that none of its columns holds, so that a dump loses them unless it names them. */
export async function hasHiddenRowids(connection: Executor, table: string): Promise<boolean> {
  return (await connection.first(HIDDEN_ROWID, [table])) !== undefined;
}

/** Knows which tables have the rowids that they had in the source of a dump. */
export class KeptRowids {
  /** The tables that the dump has filled, and whether its INSERTs name the rowid. */
  readonly #filled = new Map<string, boolean>();

  /** Notes an INSERT into a table, whose name is folded. */
  note(table: string, insert: string): void {
    if (this.#filled.has(table)) return;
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
    connection: Executor,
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
