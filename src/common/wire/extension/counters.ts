import type { Field } from '../message-table.ts';

/** The values of `last_insert_rowid()`, `changes()` and `total_changes()` on a connection. */
export interface ConnectionCounters {
  readonly lastInsertRowid: bigint;
  readonly changes: bigint;
  readonly totalChanges: bigint;
}

/** Bit of the features in a server's Hello: it takes counters with a statement's parameters, and returns them. */
export const CARRIES_COUNTERS = 1;

export const COUNTERS: Field<ConnectionCounters> = {
  write: (writer, { lastInsertRowid, changes, totalChanges }) => {
    writer.i64(lastInsertRowid).i64(changes).i64(totalChanges);
  },
  read: (reader) => ({
    lastInsertRowid: reader.i64(),
    changes: reader.i64(),
    totalChanges: reader.i64(),
  }),
};
