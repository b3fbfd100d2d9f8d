/** A session's own results of last_insert_rowid(), changes() and total_changes(), which no other session sees (M11). */
export interface SessionCounters {
  lastInsertRowid: bigint;
  changes: bigint;
  totalChanges: bigint;
  /** Id of the row that the last statement inserted; 0 = none, for example after an upsert that updated a row. */
  inserted: bigint;
}

/** Counters of a new session. */
export function freshCounters(): SessionCounters {
  return { lastInsertRowid: 0n, changes: 0n, totalChanges: 0n, inserted: 0n };
}
