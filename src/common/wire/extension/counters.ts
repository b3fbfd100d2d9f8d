import type { Value } from '../../base/index.ts';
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

export const COUNTERS_QUERY = 'SELECT last_insert_rowid(), changes(), total_changes()';

/** Returns the counters in the row of COUNTERS_QUERY. */
export function countersIn(row: readonly Value[]): ConnectionCounters {
  const [lastInsertRowid, changes, totalChanges] = row.map((each) => BigInt(String(each)));
  return { lastInsertRowid, changes, totalChanges };
}
