/*
 * The row log is a table that records changed rows, inside the same database. The engine creates the triggers that
 * write it, and renews them on schema changes (`core/engine/row-triggers.ts`). `db.changes({ rows })` reads it.
 */

export const ROW_LOG = '__quorate_row';
/** An empty view named with this prefix and a table's name marks that table's rows as logged. */
export const LOGGED = `${ROW_LOG}_of_`;

/**
 * `number`: the last number plus 1, but at least the microseconds since 1970, so that no number is reused after a
 * restore. `offset`: approximate bytes of all earlier entries. `columns` and the rows, `old` and `new`, are JSON.
 */
export const ROW_LOG_TABLES = [
  `create table if not exists ${ROW_LOG} (
    number integer primary key, offset integer not null, name text not null, columns text not null, old text, new text
  )`,
  // Rows that the current statement replaces (INSERT OR REPLACE), since no delete trigger fires for them.
  `create table if not exists ${ROW_LOG}_replaced (old text not null)`,
];
