/** Finds the column that is a table's row id. SQLite makes an index for every other primary key. */
export const ROWID_COLUMN = `SELECT 1 FROM pragma_table_info(?1) WHERE pk > 0
  AND NOT EXISTS (SELECT 1 FROM pragma_index_list(?1) WHERE origin = 'pk')`;
