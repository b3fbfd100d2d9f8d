import { type Tenant, TenantLimit, type Timer, tenantKey } from '../../../common/base/index.ts';
import {
  decodeSteps,
  type Ticket,
  type TicketRequest,
  type WantedIds,
} from '../../../common/drafts/index.ts';
import { foldCase } from '../../../common/sql/index.ts';
import type { ReplayWork } from '../../../common/wire/index.ts';
import { autoincrementTables, type Connection, InternalSql } from '../../engine/index.ts';
import type { SqlSession } from '../statement/sql-session.ts';
import type { MachineDatabase } from './machine-database.ts';
import type { MachineState } from './machine-state.ts';
import type { WriterJob } from './writer-session.ts';

/**
 * A replay waits for earlier tickets for this long plus the age of its own transaction, since they are much alike. A
 * short pause of an application, as for garbage collection, must not fail its transaction.
 */
const WAIT_MS_MIN = 200;
const WAIT_MS_MAX = 1_000;
/** Beyond this number, a tenant's oldest ticket is given up, so that no tenant crowds out the others (S21). */
const TICKETS_MAX = 4_096;

const SEQUENCE = 'SELECT seq FROM sqlite_sequence WHERE name = ?1';

/** The tickets for one table that are not replayed yet, the oldest first. */
interface Line {
  readonly key: string;
  readonly tickets: Set<Issued>;
  /** The highest id that one of them has. */
  lastId: number;
}

interface Issued {
  readonly number: number;
  readonly tenant: Tenant;
  /** Its lines, each with the name under which its transaction knows the table. */
  readonly lines: Map<Line, string>;
  /** Its replay, while that waits for earlier tickets. */
  waiting: WriterJob | undefined;
  /** Gives it up when its transaction can no longer commit. */
  expiry?: Timer;
}

/** Hands out AUTOINCREMENT ids to concurrent transactions, and lets their replays run in the order of these ids. */
export class Tickets {
  readonly #state: MachineState;
  readonly #lines = new Map<string, Line>();
  readonly #issued = new Map<number, Issued>();
  /** The lines of a replay that has kept the write lock. Its ids are not stored until its session commits. */
  readonly #uncommitted = new WeakMap<SqlSession, readonly Line[]>();
  readonly #limit = new TenantLimit(TICKETS_MAX);
  #last = 0;

  constructor(state: MachineState) {
    this.#state = state;
  }

  get size(): number {
    return this.#issued.size;
  }

  /** `connection` reads the newest version of the database, with the names of the caller's release. */
  issue(
    token: string,
    database: MachineDatabase,
    connection: Connection,
    request: TicketRequest,
  ): Ticket {
    this.#remove(this.#issued.get(request.returned));
    // The request may be a repeated one.
    this.#remove(this.#issued.get(request.number));
    const sql = new InternalSql(connection);
    const wanted = idsByTable(autoincrementTables(connection), request);
    const renamed = connection.names.sequencesNow();
    const uncommitted = (database.owner && this.#uncommitted.get(database.owner)) ?? [];
    const counters = [...wanted].map(([table, ids]) => {
      const name = renamed.find(({ old }) => old === table)?.stored ?? table;
      return { table, ids, key: `${database.name} ${name}`, stored: sql.count(SEQUENCE, name) };
    });
    const ticket: Issued = {
      number: request.number || ++this.#last,
      tenant: { token, database: database.name },
      lines: new Map(),
      waiting: undefined,
    };
    const sequences = counters.flatMap(({ table, ids, key, stored }) => {
      const line = this.#lines.get(key) ?? { key, tickets: new Set<Issued>(), lastId: 0 };
      const taken = uncommitted.find((each) => each.key === key)?.lastId ?? 0;
      const seq = Math.max(stored, taken, line.lastId);
      if (!Number.isSafeInteger(seq + ids)) return [];
      this.#lines.set(key, line);
      line.lastId = seq + ids;
      line.tickets.add(ticket);
      ticket.lines.set(line, table);
      return [{ table, seq }];
    });
    if (sequences.length > 0) {
      this.#issued.set(ticket.number, ticket);
      this.#limit.add(ticket.tenant, 1);
      const { transactionTotalMs } = this.#state.limits;
      ticket.expiry = this.#state.after(transactionTotalMs, () => this.#remove(ticket));
    }
    if (!this.#limit.allows(ticket.tenant, 0)) this.#remove(this.#oldestOf(ticket.tenant));
    return { number: ticket.number, sequences };
  }

  #oldestOf(tenant: Tenant): Issued | undefined {
    const key = tenantKey(tenant);
    for (const ticket of this.#issued.values()) if (tenantKey(ticket.tenant) === key) return ticket;
    return undefined;
  }

  /** Returns true if no earlier ticket is missing. Otherwise the replay runs again when that may have changed. */
  isNext(job: WriterJob, { ticket: number, ageMs, steps }: ReplayWork): boolean {
    const ticket = this.#issued.get(number);
    if (ticket === undefined || isFirst(ticket) || ticket.waiting?.done === false) return true;
    this.#leaveUnusedLines(ticket, steps);
    if (isFirst(ticket)) return true;
    ticket.waiting = job;
    job.timer = this.#state.after(Math.min(WAIT_MS_MIN + ageMs, WAIT_MS_MAX), () =>
      this.#overtake(ticket),
    );
    return false;
  }

  /** Call this when a replay has the write lock. Until then, its ids are not stored, and must not be handed out again. */
  replayed({ session }: WriterJob, { ticket: number, lockReason }: ReplayWork): void {
    const ticket = this.#issued.get(number);
    if (ticket !== undefined && lockReason !== undefined)
      this.#uncommitted.set(session, [...ticket.lines.keys()]);
    this.#remove(ticket);
  }

  #leaveUnusedLines(ticket: Issued, steps: Uint8Array): void {
    const sequences = decodeSteps(steps).flatMap((step) => step.sequences ?? []);
    const used = new Set(sequences.map(({ table }) => table));
    for (const [line, table] of ticket.lines) if (!used.has(table)) this.#leave(ticket, line);
  }

  /** Passes the earlier tickets whose replays have not come. They will conflict if they have read ids of these tables. */
  #overtake(ticket: Issued): void {
    for (const line of ticket.lines.keys()) {
      for (const earlier of line.tickets) {
        if (earlier === ticket) break;
        if (earlier.waiting?.done !== false) this.#leave(earlier, line);
      }
    }
    this.#wake(ticket);
  }

  #remove(ticket: Issued | undefined): void {
    if (ticket === undefined) return;
    this.#wake(ticket);
    for (const line of ticket.lines.keys()) this.#leave(ticket, line);
  }

  #leave(ticket: Issued, line: Line): void {
    ticket.lines.delete(line);
    if (ticket.lines.size === 0) {
      this.#issued.delete(ticket.number);
      this.#limit.add(ticket.tenant, -1);
      ticket.expiry?.cancel();
    }
    line.tickets.delete(ticket);
    const [next] = line.tickets;
    if (next === undefined) this.#lines.delete(line.key);
    else if (isFirst(next)) this.#wake(next);
  }

  #wake(ticket: Issued): void {
    const job = ticket.waiting;
    ticket.waiting = undefined;
    job?.timer?.cancel();
    if (job !== undefined) this.#state.ready.push(job);
  }
}

/** Returns the AUTOINCREMENT tables of a request, as the schema spells them, each with its number of ids. */
function idsByTable(
  all: ReadonlyMap<string, string>,
  { wanted, others }: WantedIds,
): Map<string, number> {
  const tables = new Map<string, number>();
  const add = (table: string | undefined, ids: number): void => {
    if (table !== undefined && !tables.has(table)) tables.set(table, ids);
  };
  for (const { table, ids } of wanted) add(all.get(foldCase(table)), ids);
  if (tables.size > 0 && others > 0) for (const table of all.values()) add(table, others);
  return tables;
}

function isFirst(ticket: Issued): boolean {
  for (const { tickets } of ticket.lines.keys())
    if (tickets.values().next().value !== ticket) return false;
  return true;
}
