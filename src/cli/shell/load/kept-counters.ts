import type { Executor } from '../../../client/index.ts';
import type { Value } from '../../../common/base/index.ts';

const MAY_HAVE_COUNTER = `SELECT 1 FROM sqlite_schema, pragma_foreign_keys
  WHERE name = 'sqlite_sequence' AND NOT foreign_keys`;

/**
 * Keeps the AUTOINCREMENT counter of a table that a dump replaces while foreign keys are off. DROP TABLE deletes the
 * counter, and the dump of one table by `sqlite3` has none, so new rows would get the ids of deleted ones, to which
 * other tables may still refer. A table that stays empty starts at 1 again, as in SQLite.
 */
export class KeptCounters {
  readonly #counters: (readonly [table: string, counter: Value])[] = [];

  /** Call this before DROP TABLE. */
  async remember(connection: Executor, table: string): Promise<void> {
    if ((await connection.first(MAY_HAVE_COUNTER)) === undefined) return;
    const found = await connection.first<{ seq: Value }>(
      'SELECT seq FROM sqlite_sequence WHERE name = ? COLLATE NOCASE',
      [table],
    );
    if (found !== undefined) this.#counters.push([table, found.seq]);
  }

  clear(): void {
    this.#counters.length = 0;
  }

  /** Call this before COMMIT. */
  async restore(connection: Executor): Promise<void> {
    for (const counter of this.#counters) {
      await connection.execute(
        'UPDATE sqlite_sequence SET seq = ?2 WHERE name = ?1 COLLATE NOCASE AND seq < ?2',
        counter,
      );
    }
  }
}
