/*
 * The row log is a table that records changed rows, inside the same database. The engine creates the triggers that
 * write it, and renews them on schema changes (`core/engine/row-triggers.ts`). `db.changes({ rows })` reads it.
 */

export const ROW_LOG = '__quorate_row';
/** Changes to a table are recorded in the row log if an empty view named this prefix + the table's name exists. */
export const LOGGED = `${ROW_LOG}_of_`;

/**
 * Creates the log of changed rows. `number` grows, and is at least the microseconds since 1970, so that a restore never
 * causes reuse. `offset` is the approximate size of all earlier entries. `columns`, `old` and `new` are JSON.
 */
export const ROW_LOG_TABLES = [
  `create table if not exists ${ROW_LOG} (
    number integer primary key, offset integer not null, name text not null, columns text not null, old text, new text
  )`,
  // Holds the rows that INSERT OR REPLACE is about to remove, so they are logged although no delete trigger fires.
  `create table if not exists ${ROW_LOG}_replaced (old text not null)`,
];
