import { BoundedCache } from '../base/index.ts';
import { foldCase } from '../sql/index.ts';
import type { WantedIds } from './ticket.ts';

const TABLES_MAX = 4_096;
const NAME_LENGTH_MAX = 256;
/** A ticket has enough ids for the largest of this many recent transactions. */
const USES_MAX = 32;
/** What a transaction gets of each table while nothing is known of those before it. */
const FIRST_IDS = 16;

/** The rows that a transaction has inserted into one table. */
export interface InsertedRows {
  readonly table: string;
  rows: number;
  /** Whether the application has read one of their ids. */
  isRead: boolean;
}

/** What a transaction has inserted into a table, followed by the tables that came later and whose ids it has read. */
type Use = readonly Readonly<InsertedRows>[];

/**
 * Remembers for each table how many ids its recent transactions have needed, from their first INSERT into it on.
 *
 * For example, a transaction inserts one sale and three lines, and reads their ids. Then it inserts a row into `audit`,
 * whose id it ignores. That records one use for each table:
 *
 *     sale:  sale 1, line 3
 *     line:  line 3
 *     audit: audit 1 (not read)
 *
 * A second transaction inserts two sales and one line. From then on, a transaction whose first INSERT goes into `sale`
 * asks for the most that any use has needed: 2 ids of `sale` and 3 of `line`. One that begins with `line` asks for 3 ids
 * of that table alone. One that begins with `audit` asks for nothing yet, since an id that nobody reads cannot conflict.
 */
export class IdUses {
  readonly #recent = new BoundedCache<string, readonly Use[] | 'no-sequence'>(TABLES_MAX);

  /** `inserted` is in the order of the first INSERT into each table. */
  record(database: string, inserted: readonly InsertedRows[], isConflict: boolean): void {
    for (const [at, own] of inserted.entries()) {
      const key = keyOf(database, own.table);
      const known = this.#recent.get(key);
      // After a conflict it is worth asking again, since a migration may have added AUTOINCREMENT.
      if (known === 'no-sequence' && !(isConflict && own.isRead)) continue;
      const use = [own, ...inserted.slice(at + 1).filter(({ isRead }) => isRead)];
      const earlier = typeof known === 'object' ? known : [];
      this.#recent.set(key, withinLimit([...earlier, use]));
    }
  }

  /** Call this if a table has no AUTOINCREMENT. */
  noteNoSequence(database: string, table: string): void {
    this.#recent.set(keyOf(database, table), 'no-sequence');
  }

  /** Returns what to ask for before an INSERT into this table; undefined = no ticket. */
  wanted(database: string, table: string): WantedIds | undefined {
    const uses = this.#recent.get(keyOf(database, table));
    if (uses === undefined) return { wanted: [{ table, ids: FIRST_IDS }], others: FIRST_IDS };
    if (uses === 'no-sequence' || !uses.some(([own]) => own.isRead)) return undefined;
    const most = new Map<string, number>();
    for (const use of uses)
      for (const { table: name, rows } of use) most.set(name, Math.max(rows, most.get(name) ?? 0));
    return { wanted: [...most].map(([name, ids]) => ({ table: name, ids })), others: 0 };
  }
}

/** Drops the oldest use that names no table of its own, so that a rare kind of transaction keeps getting its ids. */
function withinLimit(uses: readonly Use[]): readonly Use[] {
  if (uses.length <= USES_MAX) return uses;
  const isNamedLater = (table: string, at: number): boolean =>
    uses.some((later, i) => i > at && later.some((each) => each.table === table));
  const oldest = uses.findIndex((use, at) => use.every(({ table }) => isNamedLater(table, at)));
  return uses.toSpliced(Math.max(0, oldest), 1);
}

function keyOf(database: string, table: string): string {
  return `${database}\0${foldCase(table.slice(0, NAME_LENGTH_MAX))}`;
}
