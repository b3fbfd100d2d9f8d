import { SQLITE } from '../../../common/base/index.ts';
import { foldCase } from '../../../common/sql/index.ts';
import type { Connection } from './connection.ts';
import { InternalSql } from './internal-sql.ts';

const TABLES = "SELECT name FROM pragma_table_list WHERE schema = 'main' AND type = 'table'";

/** What `autoincrementTables` has last found for a connection, and in which version of the schema. */
const found = new WeakMap<Connection, { schema: number; tables: ReadonlyMap<string, string> }>();

/** Whether a table of the schema that SQLite has loaded has AUTOINCREMENT. Its counter begins only with its first row. */
export function hasAutoincrement(
  { library, db }: Pick<Connection, 'library' | 'db'>,
  table: string,
): boolean {
  const { exports, out } = library;
  const [main, rowid] = ['main', 'rowid'].map((each) => library.constantText(each));
  const name = library.allocateText(table);
  const code = exports.sqlite3_table_column_metadata(db, main, name, rowid, 0, 0, 0, 0, out);
  exports.sqlite3_free(name);
  return code === SQLITE.OK && library.words[out >> 2] !== 0;
}

/** Returns the AUTOINCREMENT tables as the schema spells them, by their names in lower case. Call this between transactions. */
export function autoincrementTables(connection: Connection): ReadonlyMap<string, string> {
  const { schema } = connection.file.visible;
  const known = found.get(connection);
  if (known?.schema === schema) return known.tables;
  const tables = new Map<string, string>();
  for (const [table] of new InternalSql(connection).texts(TABLES))
    if (hasAutoincrement(connection, table)) tables.set(foldCase(table), table);
  found.set(connection, { schema, tables });
  return tables;
}
