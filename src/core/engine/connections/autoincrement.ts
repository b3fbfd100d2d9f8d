import { SQLITE } from '../../../common/base/index.ts';
import type { Connection } from './connection.ts';

/** Whether a table of the schema that SQLite has loaded has AUTOINCREMENT. Its counter begins only with its first row. */
export function hasAutoincrement({ library, db }: Connection, table: string): boolean {
  const { exports, out } = library;
  const [main, rowid] = ['main', 'rowid'].map((each) => library.constantText(each));
  const name = library.allocateText(table);
  const code = exports.sqlite3_table_column_metadata(db, main, name, rowid, 0, 0, 0, 0, out);
  exports.sqlite3_free(name);
  return code === SQLITE.OK && library.words[out >> 2] !== 0;
}
