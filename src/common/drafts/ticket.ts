/*
 * Two drafts that read a generated id of one table would always conflict. For AUTOINCREMENT tables, a ticket gives each
 * its own ids, and a place in the order of replays. Nothing depends on a ticket but the chance to commit (DESIGN.md).
 */
import {
  count,
  DecodeError,
  listOf,
  objectOf,
  readJson,
  type Shaped,
  text,
} from '../base/index.ts';

const TABLES = listOf(objectOf({ table: text(), ids: count }));
const REQUEST = objectOf({ wanted: TABLES, returned: count });
const TICKET = objectOf({
  number: count,
  sequences: listOf(objectOf({ table: text(), seq: count })),
});

/** How many ids a transaction expects to need of each table. */
export type WantedIds = Shaped<typeof TABLES>;
/** `returned` is the number of a ticket that will not be replayed; 0 = none. */
export type TicketRequest = Shaped<typeof REQUEST>;
/** The values to which `sqlite_sequence` is raised. The ticket's ids follow them. Only AUTOINCREMENT tables have one. */
export type Ticket = Shaped<typeof TICKET>;

export function parseTicketRequest(json: string): TicketRequest {
  return readJson(
    json,
    REQUEST,
    (why) => new DecodeError(`the request for a ticket is malformed: ${why}`),
  );
}

export function parseTicket(json: string): Ticket {
  return readJson(json, TICKET, (why) => new DecodeError(`the ticket is malformed: ${why}`));
}

const STATEMENTS_MAX = 256;
const SQL_LENGTH_MAX = 1_000;
/** A ticket has enough ids for the largest of this many recent transactions. */
const USES_MAX = 32;

/** Remembers which INSERTs have begun a use of generated ids that then conflicted. Only those get tickets. */
export class IdUses {
  readonly #recent = new Map<string, ReadonlyMap<string, number>[]>();

  /** `sql` is a transaction's first INSERT into such a table, and `rows` has the number of its new rows in each. */
  record(database: string, sql: string, rows: ReadonlyMap<string, number>): void {
    if (this.#recent.size >= STATEMENTS_MAX) this.#recent.clear();
    const key = keyOf(database, sql);
    this.#recent.set(key, [...(this.#recent.get(key) ?? []), rows].slice(-USES_MAX));
  }

  /** Call this if a statement's tables have no AUTOINCREMENT. */
  forget(database: string, sql: string): void {
    this.#recent.delete(keyOf(database, sql));
  }

  /** Returns what to ask for before this statement runs; undefined = no ticket. */
  wanted(database: string, sql: string): WantedIds | undefined {
    const uses = this.#recent.size === 0 ? undefined : this.#recent.get(keyOf(database, sql));
    if (uses === undefined) return undefined;
    const most = new Map<string, number>();
    for (const rows of uses) {
      for (const [table, ids] of rows) most.set(table, Math.max(ids, most.get(table) ?? 0));
    }
    return [...most].map(([table, ids]) => ({ table, ids }));
  }
}

function keyOf(database: string, sql: string): string {
  return `${database} ${sql.slice(0, SQL_LENGTH_MAX)}`;
}
