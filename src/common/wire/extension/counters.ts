import type { Field } from '../message-table.ts';

/** The values of `last_insert_rowid()`, `changes()` and `total_changes()` on a connection. */
export interface ConnectionCounters {
  readonly lastInsertRowid: bigint;
  readonly changes: bigint;
  readonly totalChanges: bigint;
}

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
