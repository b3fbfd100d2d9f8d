/*
 * Two drafts that read a generated id of one table would always conflict. For AUTOINCREMENT tables, a ticket gives each
 * its own ids, and a place in the order of replays. Nothing depends on a ticket but the chance to commit (DESIGN.md).
 */
import {
  count,
  DecodeError,
  listOf,
  objectOf,
  optional,
  readJson,
  type Shaped,
  text,
} from '../base/index.ts';

const TABLES = listOf(objectOf({ table: text(), ids: count }));
const REQUEST = objectOf({
  wanted: TABLES,
  others: optional(count, 0),
  number: optional(count, 0),
  returned: count,
});
const TICKET = objectOf({
  number: count,
  sequences: listOf(objectOf({ table: text(), seq: count })),
});

/**
 * How many ids a transaction expects to need of each table. If one of these has AUTOINCREMENT, it also gets `others` ids
 * of every further such table.
 */
export type WantedIds = Omit<TicketRequest, 'number' | 'returned'>;
/**
 * `number` is the one that the new ticket should get, so that it can be returned even if the answer never arrives; 0 = the
 * leader chooses. `returned` is the number of a ticket that will not be replayed; 0 = none.
 */
export type TicketRequest = Shaped<typeof REQUEST>;
/** The values to which `sqlite_sequence` is raised. The ticket's ids follow them. Only AUTOINCREMENT tables have one. */
export type Ticket = Shaped<typeof TICKET>;

/** Returns the request that gives up a ticket. */
export function ticketReturn(returned: number): TicketRequest {
  return { wanted: [], others: 0, number: 0, returned };
}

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
