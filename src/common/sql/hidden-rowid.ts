/**
 * Has a row unless a table has an INTEGER PRIMARY KEY, the only column that shows the row id. SQLite makes an index for
 * every other primary key.
 */
export const HIDES_ROWID = `SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM pragma_table_info(?1) WHERE pk > 0)
  OR EXISTS (SELECT 1 FROM pragma_index_list(?1) WHERE origin = 'pk')`;
