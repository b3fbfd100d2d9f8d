import type { Ticket, TicketRequest } from '../../../common/drafts/index.ts';
import type { ReplayWork } from '../../../common/wire/index.ts';
import { type Connection, InternalSql } from '../../engine/index.ts';
import type { MachineState } from './machine-state.ts';
import type { WriterJob } from './writer-session.ts';

/** A replay waits for earlier tickets for this long plus the age of its own transaction, since they are much alike. */
const WAIT_MS_MIN = 20;
const WAIT_MS_MAX = 1_000;
/** Beyond this number, the oldest ticket is given up. */
const TICKETS_MAX = 4_096;

const HAS_SEQUENCES = "SELECT 1 FROM pragma_table_info('sqlite_sequence')";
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
  readonly lines: Line[];
  /** Its replay, while that waits for earlier tickets. */
  waiting: WriterJob | undefined;
}

/** Hands out AUTOINCREMENT ids to concurrent transactions, and lets their replays run in the order of these ids. */
export class Tickets {
  readonly #state: MachineState;
  readonly #lines = new Map<string, Line>();
  readonly #issued = new Map<number, Issued>();
  #last = 0;

  constructor(state: MachineState) {
    this.#state = state;
  }

  get size(): number {
    return this.#issued.size;
  }

  /** `connection` reads the newest version of the database. */
  issue(database: string, connection: Connection, { wanted, returned }: TicketRequest): Ticket {
    this.#remove(this.#issued.get(returned));
    const sql = new InternalSql(connection);
    const tables = wanted.length > 0 && sql.has(HAS_SEQUENCES) ? wanted : [];
    const stored = tables.map(({ table }) => sql.first(SEQUENCE, table)?.[0]);
    const ticket: Issued = { number: ++this.#last, lines: [], waiting: undefined };
    const sequences = tables.flatMap(({ table, ids }, at) => {
      const key = `${database} ${table}`;
      const line = this.#lines.get(key) ?? { key, tickets: new Set<Issued>(), lastId: 0 };
      const seq = typeof stored[at] === 'number' ? Math.max(stored[at], line.lastId) : Number.NaN;
      if (!Number.isSafeInteger(seq + ids)) return [];
      this.#lines.set(key, line);
      line.lastId = seq + ids;
      line.tickets.add(ticket);
      ticket.lines.push(line);
      return [{ table, seq }];
    });
    if (sequences.length > 0) this.#issued.set(ticket.number, ticket);
    if (this.#issued.size > TICKETS_MAX) this.#remove(this.#issued.values().next().value);
    return { number: ticket.number, sequences };
  }

  /** Returns true if no earlier ticket is missing. Otherwise the replay runs again when that may have changed. */
  isNext(job: WriterJob, { ticket: number, ageMs }: ReplayWork): boolean {
    const ticket = this.#issued.get(number);
    if (ticket === undefined || isFirst(ticket) || ticket.waiting?.done === false) return true;
    ticket.waiting = job;
    job.timer = this.#state.after(Math.min(WAIT_MS_MIN + ageMs, WAIT_MS_MAX), () =>
      this.#overtake(ticket),
    );
    return false;
  }

  /** Call this when a replay has the write lock. Until then, its ids are not stored, and must not be handed out again. */
  replayed({ ticket }: ReplayWork): void {
    this.#remove(this.#issued.get(ticket));
  }

  /** Gives up the earlier tickets whose replays have not come. They will conflict. */
  #overtake(ticket: Issued): void {
    for (const { tickets } of ticket.lines) {
      for (const earlier of tickets) {
        if (earlier === ticket) break;
        if (earlier.waiting?.done !== false) this.#remove(earlier);
      }
    }
    this.#wake(ticket);
  }

  #remove(ticket: Issued | undefined): void {
    if (ticket === undefined) return;
    this.#issued.delete(ticket.number);
    this.#wake(ticket);
    for (const { key, tickets } of ticket.lines) {
      tickets.delete(ticket);
      const [next] = tickets;
      if (next === undefined) this.#lines.delete(key);
      else if (isFirst(next)) this.#wake(next);
    }
  }

  #wake(ticket: Issued): void {
    const job = ticket.waiting;
    ticket.waiting = undefined;
    job?.timer?.cancel();
    if (job !== undefined) this.#state.ready.push(job);
  }
}

function isFirst(ticket: Issued): boolean {
  return ticket.lines.every(({ tickets }) => tickets.values().next().value === ticket);
}
