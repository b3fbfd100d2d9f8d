/*
 * The row log is a table that records changed rows, inside the same database. The engine writes it in the transaction
 * that changes the rows (`core/engine/row-log/row-log.ts`), and `db.changes({ rows })` reads it. It has three kinds of entries:
 *
 * - A change has the name of its table, the names of the columns, and the old and the new row.
 * - A marker has the name `LOGGED` + table. Without `old`, it says that the table's log begins here. With `old`, a
 *   `TableEnd` as JSON, it says that the table has lost its name.
 * - A tombstone stands for the newest entry of its name that was deleted to limit the size of the log, and has that
 *   entry's number, negated. It tells a reader that the deleted entries were all about other tables.
 *
 * The stored triggers, which plain SQLite runs, write only changes. See `TOMBSTONES_VALID`.
 */

export const ROW_LOG = '__quorate_row';
/** Changes to a table are recorded in the row log if an empty view named this prefix + the table's name exists. */
export const LOGGED = `${ROW_LOG}_of_`;

/**
 * Number of the entry whose presence says that the tombstones are complete. The stored triggers delete old
 * entries without leaving tombstones. They start with the lowest number, so they delete this entry first.
 */
export const TOMBSTONES_VALID = Number.MIN_SAFE_INTEGER;

/** A summary of all rows of a table: their number, and a checksum for each stored column, by its name in lower case. */
export interface TableDigest {
  readonly rows: number;
  /** The columns that tell rows apart: the primary key, or else all that are not generated. Each checksum covers them. */
  readonly key: readonly string[];
  readonly columns: readonly (readonly [name: string, checksum: number])[];
}

/** How a logged table has lost its name. */
export type TableEnd = { readonly dropped: TableDigest } | { readonly renamedTo: string };

/**
 * Creates the log of changed rows. `number` grows, and is at least the microseconds since 1970, so that a restore never
 * causes reuse. `offset` is the approximate size of all earlier entries. `columns`, `old` and `new` are JSON.
 */
export const ROW_LOG_TABLES = [
  `create table if not exists ${ROW_LOG} (
    number integer primary key, offset integer not null, name text not null, columns text not null, old text, new text
  )`,
  // Only the stored triggers use this table, for the rows that REPLACE is about to remove.
  `create table if not exists ${ROW_LOG}_replaced (old text not null)`,
];
