import { addToCount, IdTable, reserveOf } from '../../common/base/index.ts';
import { type ExtensionResponse, RESERVES_MAX } from '../../common/wire/index.ts';

/**
 * Priority class of a request, which also limits its share of the requests in flight on a connection.
 * - 'free': in a transaction, and cannot block, because the transaction holds the write lock or the request needs none
 * - 'begun': in a transaction, and may have to wait for the write lock
 * - 'writer' and 'reader': outside a transaction; only a writer may have to wait for the write lock
 */
export type SenderKind = 'free' | 'begun' | 'writer' | 'reader';

/**
 * Priority classes of requests, highest first: open transactions continue before others begin. Requests that may wait
 * for the write lock get only a share of the requests in flight on a connection, so that reads always find room.
 */
const KINDS = ['free', 'begun', 'writer', 'reader'] as const;

/** Whether requests of this priority class may have to wait at the server for the database's write lock. */
export function mayWait(kind: SenderKind): boolean {
  return kind === 'begun' || kind === 'writer';
}

/** A source of requests that must be sent in order: a transaction, a dedicated connection, or a single request. */
export interface Sender {
  kind: SenderKind;
}

/** Whose share of the connection a request uses. */
export interface Share {
  /** See `Call.tenant`. */
  readonly tenant: string;
  /** '' if the request runs no SQL. */
  readonly database: string;
}

export const NO_SHARE: Share = { tenant: '', database: '' };

export interface Waiter extends Share {
  readonly sender: Sender;
  send(): void;
}

export type RowsResponse = Extract<ExtensionResponse, { type: 'rows' }>;
export type FinalResponse = Extract<ExtensionResponse, { request: number }>;

/** Handles the answers of the server to a request. */
export interface Pending extends Share {
  /** Clock.now() in ms after which nobody waits for the answer. */
  readonly until: number;
  /** Priority class that the request had when it was sent. Its sender's class may change afterwards. */
  readonly senderKind: SenderKind;
  rows(response: RowsResponse): void;
  /** Called with the final answer, or with an error if the connection ends first. */
  end(result: FinalResponse | Error): void;
}

const NOTHING = (): void => undefined;

/** Queued requests of one priority class, by `queueOf`. No queue is empty. */
type Queues = Map<string, Waiter[]>;

/** Each tenant has a queue, and one for each database if its requests may wait for the write lock. */
function queueOf(kind: SenderKind, { tenant, database }: Share): string {
  return mayWait(kind) ? `${tenant}/${database}` : tenant;
}

/**
 * Limits the requests in flight on one connection to the number that the server accepts, and queues the others. Some
 * capacity is reserved: if requests that wait for the write lock used all of it, the transaction that holds the lock
 * could never finish.
 *
 * A tenant may have only as many requests in flight as it leaves room for. So a tenant whose writes wait for a lock, or
 * who does not read its rows, delays nobody else.
 *
 * Each database has a reserve at the server for requests that may wait for its lock, so any number of busy databases
 * cannot block another one. An older server has no reserves. There, half of the writers' slots are kept for databases
 * that have none in flight.
 */
export class RequestWindow {
  readonly #unanswered = new IdTable<Pending>();
  readonly #waiting: Readonly<Record<SenderKind, Queues>> = {
    free: new Map(),
    begun: new Map(),
    writer: new Map(),
    reader: new Map(),
  };
  /** The queued requests of each sender, in order. */
  readonly #queuedOf = new WeakMap<Sender, Set<Waiter>>();
  waiting = 0;
  /** Number of unanswered requests that the server accepts. */
  size = 1;
  /** Whether the server has the feature `RESERVES_PER_DATABASE`. */
  hasReserves = false;
  /** Number of unanswered requests that may be waiting at the server for a database's write lock. */
  #writers = 0;
  /** The same for each database, and how many of these requests are within the reserves of their databases. */
  readonly #writersTo = new Map<string, number>();
  #reserved = 0;
  /** For each tenant, the number of unanswered requests that may wait for a write lock, and that of all others. */
  readonly #writersOf = new Map<string, number>();
  readonly #othersOf = new Map<string, number>();

  get unanswered(): number {
    return this.#unanswered.size;
  }

  get(request: number): Pending | undefined {
    return this.#unanswered.get(request);
  }

  all(): readonly Pending[] {
    return this.#unanswered.values();
  }

  /** Whether a new request may be sent now, without overtaking a queued one. */
  isFree(kind: SenderKind, share: Share): boolean {
    const queues = this.#waiting[kind];
    return (queues.size === 0 || !queues.has(queueOf(kind, share))) && this.#fits(kind, share);
  }

  #fits(kind: SenderKind, { tenant, database }: Share): boolean {
    if (mayWait(kind)) {
      const own = this.#writersTo.get(database) ?? 0;
      if (this.#addsToLimit(own)) return true;
      const kept = this.hasReserves || own === 0 ? 0 : 3 * Math.floor(this.size / 8);
      if (this.#writers - this.#added >= this.#writersMax - kept) return false;
    }
    const freeSlots = this.#freeSlots(kind);
    if (tenant === '' || kind === 'free') return freeSlots > 0;
    return freeSlots > (this.#countsOf(kind).get(tenant) ?? 0);
  }

  get #reserve(): number {
    return this.hasReserves ? reserveOf(this.size) : 0;
  }

  /** Number of requests in flight that do not count against `size`, which includes one reserve. */
  get #added(): number {
    return Math.max(0, this.#reserved - this.#reserve);
  }

  /** Whether the next writer of a database that has `own` in flight would be one of `#added`. */
  #addsToLimit(own: number): boolean {
    return (
      own < this.#reserve && this.#reserved >= this.#reserve && this.#writersTo.size < RESERVES_MAX
    );
  }

  get #writersMax(): number {
    return Math.max(1, this.size - Math.ceil(this.size / 4));
  }

  /** Number of further requests of this priority class that may be sent, besides the reserves of databases. */
  #freeSlots(kind: SenderKind): number {
    const left = this.size + this.#added - this.#unanswered.size;
    if (kind === 'free') return left;
    const unreserved = left - Math.floor(this.size / 8);
    if (!mayWait(kind)) return unreserved;
    return Math.min(unreserved, this.#writersMax + this.#added - this.#writers);
  }

  /** Whether a request in flight keeps a queued one from being sent. A tenant at the end of its share blocks itself. */
  blocksQueue(pending: Pending): boolean {
    return KINDS.some((kind) => {
      const queues = this.#waiting[kind];
      if (queues.size === 0) return false;
      // A read is in the way of writers only if the whole connection is full, and not just their part of it.
      if (mayWait(kind) && !mayWait(pending.senderKind)) return this.#freeSlots('reader') <= 0;
      return queues.has(queueOf(kind, pending)) || this.#freeSlots(kind) <= 0;
    });
  }

  #countsOf(kind: SenderKind): Map<string, number> {
    return mayWait(kind) ? this.#writersOf : this.#othersOf;
  }

  #count({ senderKind, tenant, database }: Pending, change: 1 | -1): void {
    if (tenant !== '') addToCount(this.#countsOf(senderKind), tenant, change);
    if (!mayWait(senderKind)) return;
    const own = this.#writersTo.get(database) ?? 0;
    this.#reserved += Math.min(own + change, this.#reserve) - Math.min(own, this.#reserve);
    this.#writers += change;
    addToCount(this.#writersTo, database, change);
  }

  sent(request: number, pending: Pending): void {
    this.#unanswered.set(request, pending);
    this.#count(pending, 1);
  }

  /** Discards the answers to a request. It still counts as in flight until its final answer, which calls `end`. */
  ignore(request: number, end: () => void = NOTHING): void {
    const {
      senderKind = 'reader',
      tenant = '',
      database = '',
    } = this.#unanswered.get(request) ?? {};
    this.#unanswered.set(request, { until: 0, senderKind, tenant, database, rows: NOTHING, end });
  }

  /** Stops counting an answered request as in flight. Returns the object that waits for its answer. */
  answered(request: number): Pending | undefined {
    const pending = this.#unanswered.take(request);
    if (pending !== undefined) this.#count(pending, -1);
    return pending;
  }

  wait(waiter: Waiter): void {
    const { sender } = waiter;
    const { kind } = sender;
    this.waiting++;
    this.#queuedOf.set(sender, (this.#queuedOf.get(sender) ?? new Set<Waiter>()).add(waiter));
    const key = queueOf(kind, waiter);
    const queue = this.#waiting[kind].get(key);
    if (queue === undefined) this.#waiting[kind].set(key, [waiter]);
    else queue.push(waiter);
  }

  leave(waiter: Waiter): void {
    const queues = this.#waiting[waiter.sender.kind];
    const key = queueOf(waiter.sender.kind, waiter);
    const queue = queues.get(key) ?? [];
    queue.splice(queue.indexOf(waiter), 1);
    // Adding the queue again moves it to the end, so that tenants and databases take turns.
    queues.delete(key);
    if (queue.length > 0) queues.set(key, queue);
    this.#queuedOf.get(waiter.sender)?.delete(waiter);
    this.waiting--;
  }

  /** Removes and returns a queued request that may be sent now. */
  next(): Waiter | undefined {
    for (const kind of KINDS) {
      for (const [waiter] of this.#waiting[kind].values()) {
        if (!this.#fits(kind, waiter)) continue;
        this.leave(waiter);
        return waiter;
      }
    }
    return undefined;
  }

  #takeAll(kind: SenderKind): Waiter[] {
    const waiters = [...this.#waiting[kind].values()].flat();
    this.#waiting[kind].clear();
    for (const { sender } of waiters) this.#queuedOf.delete(sender);
    return waiters;
  }

  /** Fails all requests, since the connection has ended. Queued requests are told to send, which makes them fail. */
  close(reason: Error): void {
    const unanswered = this.all();
    this.#unanswered.clear();
    const waiting = KINDS.flatMap((kind) => this.#takeAll(kind));
    this.waiting = 0;
    for (const pending of unanswered) pending.end(reason);
    for (const waiter of waiting) waiter.send();
  }

  /** Changes the priority class of a sender, such as a transaction, and moves its queued requests to that class. */
  change(sender: Sender, kind: SenderKind): void {
    const queued = [...(this.#queuedOf.get(sender) ?? [])];
    for (const waiter of queued) this.leave(waiter);
    sender.kind = kind;
    for (const waiter of queued) this.wait(waiter);
  }
}
