/** Finds a primary key that is not its table's row id, and so hides it. SQLite makes an index for every such key. */
export const HIDES_ROWID = "SELECT 1 FROM pragma_index_list(?1) WHERE origin = 'pk'";
