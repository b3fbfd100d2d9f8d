// A mirror of the table `item` that is fed only by the log of changed rows.
import type { Database } from '../../src/client/index.ts';
import { LOGGED, ROW_LOG_TABLES } from '../../src/common/sql/index.ts';

const ENTRIES =
  "select old, new from __quorate_row where name = 'item' and number > 0 order by number";

/** A logged table has triggers, which change the order of SQLite's checks. These do the same for the oracle. */
export const IDLE_TRIGGERS = [
  'before insert',
  'after insert',
  'before update',
  'after update',
  'after delete',
].map(
  (event) => `create trigger "${event}" ${event} on item begin delete from audit where false; end`,
);

/** The first two values of an entry are the columns `id` and `n`. A text has a "t" before it. */
function rowOf(entry: unknown): string {
  const [id, n]: string[] = JSON.parse(String(entry));
  if (n.startsWith('t')) return `${id}:${n.slice(1)}`;
  // SQLite and JavaScript print floats differently, and an integer may be too large for a number.
  const isFloat = n.includes('.');
  return `${id}:${isFloat ? Number(n) : n.toLowerCase()}`;
}

export class LogMirror {
  readonly #database: Database;
  readonly #rows = new Set<string>();

  private constructor(database: Database) {
    this.#database = database;
  }

  /** Turns logging on. The table must be empty. */
  static async begin(database: Database): Promise<LogMirror> {
    await database.batch([...ROW_LOG_TABLES, `create view ${LOGGED}item as select 1`]);
    return new LogMirror(database);
  }

  /** Consumes the log. Returns what is wrong with it, if anything. */
  async problem(): Promise<string | undefined> {
    const database = this.#database;
    for (const entry of await database.query(ENTRIES)) {
      const { old, new: fresh } = entry;
      if (old !== null && !this.#rows.delete(rowOf(old))) return `no row ${rowOf(old)} to change`;
      if (fresh !== null) this.#rows.add(rowOf(fresh));
    }
    await database.execute("delete from __quorate_row where name = 'item' and number > 0");
    const rows = await database.query('select id, n from item');
    const stored = rows
      .map(({ id, n }) => `${id}:${n}`)
      .sort()
      .join();
    const mirrored = [...this.#rows].sort().join();
    return stored === mirrored
      ? undefined
      : `the table has ${stored}, but its log says ${mirrored}`;
  }
}
