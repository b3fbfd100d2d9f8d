import { addToCount, IdTable } from '../../common/base/index.ts';
import type { ExtensionResponse } from '../../common/wire/index.ts';

/**
 * Priority class of a request, which also limits its share of the requests in flight on a connection.
 * - 'free': in a transaction that cannot block, because it holds the write lock or only reads
 * - 'begun': in a transaction that may still have to wait for the write lock
 * - 'writer' and 'reader': outside a transaction; only a writer may have to wait for the write lock
 */
export type SenderKind = 'free' | 'begun' | 'writer' | 'reader';

/**
 * Priority classes of requests, highest first: open transactions continue before others begin. Requests that may wait
 * for the write lock get only a share of the requests in flight on a connection, so that reads always find room.
 */
const KINDS = ['free', 'begun', 'writer', 'reader'] as const;

/** Whether requests of this priority class may have to wait at the server for the database's write lock. */
function mayWait(kind: SenderKind): boolean {
  return kind === 'begun' || kind === 'writer';
}

/** A source of requests that must be sent in order: a transaction, a dedicated connection, or a single request. */
export interface Sender {
  kind: SenderKind;
}

export interface Waiter {
  readonly sender: Sender;
  /** See `Call.tenant`. */
  readonly tenant: string;
  send(): void;
}

export type RowsResponse = Extract<ExtensionResponse, { type: 'rows' }>;
export type FinalResponse = Extract<ExtensionResponse, { request: number }>;

/** Handles the answers of the server to a request. */
export interface Pending {
  /** Clock.now() in ms after which nobody waits for the answer. */
  readonly until: number;
  /** Priority class that the request had when it was sent. Its sender's class may change afterwards. */
  readonly senderKind: SenderKind;
  readonly tenant: string;
  rows(response: RowsResponse): void;
  /** Called with the final answer, or with an error if the connection ends first. */
  end(result: FinalResponse | Error): void;
}

const NOTHING = (): void => undefined;

/** Queued requests of one priority class, by tenant. No queue is empty. */
type Queues = Map<string, Waiter[]>;

/**
 * Limits the requests in flight on one connection to the number that the server accepts, and queues the others. Some
 * capacity is reserved: if requests that wait for the write lock used all of it, the transaction that holds the lock
 * could never finish.
 *
 * A tenant may have only as many requests in flight as it leaves room for. So a tenant whose writes wait for a lock, or
 * who does not read its rows, delays nobody else.
 */
export class RequestWindow {
  readonly #unanswered = new IdTable<Pending>();
  readonly #waiting: Readonly<Record<SenderKind, Queues>> = {
    free: new Map(),
    begun: new Map(),
    writer: new Map(),
    reader: new Map(),
  };
  waiting = 0;
  /** Number of unanswered requests that the server accepts. */
  size = 1;
  /** Number of unanswered requests that may be waiting at the server for a database's write lock. */
  #writers = 0;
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
  isFree(kind: SenderKind, tenant: string): boolean {
    return !this.#waiting[kind].has(tenant) && this.#fits(kind, tenant);
  }

  #fits(kind: SenderKind, tenant: string): boolean {
    const freeSlots = this.#freeSlots(kind);
    if (tenant === '' || kind === 'free') return freeSlots > 0;
    return freeSlots > (this.#countsOf(kind).get(tenant) ?? 0);
  }

  /** Number of further requests of this priority class that may be sent. */
  #freeSlots(kind: SenderKind): number {
    const { size } = this;
    const left = size - this.#unanswered.size;
    if (kind === 'free') return left;
    const unreserved = left - Math.floor(size / 8);
    if (!mayWait(kind)) return unreserved;
    return Math.min(unreserved, Math.max(1, size - Math.ceil(size / 4)) - this.#writers);
  }

  /** Whether a request in flight keeps a queued one from being sent. A tenant at the end of its share blocks itself. */
  blocksQueue({ tenant }: Pending): boolean {
    return KINDS.some((kind) => {
      const queues = this.#waiting[kind];
      return queues.has(tenant) || (queues.size > 0 && this.#freeSlots(kind) <= 0);
    });
  }

  #countsOf(kind: SenderKind): Map<string, number> {
    return mayWait(kind) ? this.#writersOf : this.#othersOf;
  }

  #count({ senderKind, tenant }: Pending, change: 1 | -1): void {
    if (mayWait(senderKind)) this.#writers += change;
    if (tenant !== '') addToCount(this.#countsOf(senderKind), tenant, change);
  }

  sent(request: number, pending: Pending): void {
    this.#unanswered.set(request, pending);
    this.#count(pending, 1);
  }

  /** Discards the answers to a request. It still counts as in flight until its final answer, which calls `end`. */
  ignore(request: number, end: () => void = NOTHING): void {
    const { senderKind = 'reader', tenant = '' } = this.#unanswered.get(request) ?? {};
    this.#unanswered.set(request, { until: 0, senderKind, tenant, rows: NOTHING, end });
  }

  /** Stops counting an answered request as in flight. Returns the object that waits for its answer. */
  answered(request: number): Pending | undefined {
    const pending = this.#unanswered.take(request);
    if (pending !== undefined) this.#count(pending, -1);
    return pending;
  }

  wait(waiter: Waiter): void {
    this.waiting++;
    this.#enqueue(waiter, waiter.sender.kind);
  }

  #enqueue(waiter: Waiter, kind: SenderKind): void {
    const queue = this.#waiting[kind].get(waiter.tenant);
    if (queue === undefined) this.#waiting[kind].set(waiter.tenant, [waiter]);
    else queue.push(waiter);
  }

  leave(waiter: Waiter): void {
    const queues = this.#waiting[waiter.sender.kind];
    const queue = queues.get(waiter.tenant) ?? [];
    queue.splice(queue.indexOf(waiter), 1);
    // Adding the queue again moves it to the end, so that tenants take turns.
    queues.delete(waiter.tenant);
    if (queue.length > 0) queues.set(waiter.tenant, queue);
    this.waiting--;
  }

  /** Removes and returns a queued request that may be sent now. */
  next(): Waiter | undefined {
    for (const kind of KINDS) {
      if (this.#freeSlots(kind) <= 0) continue;
      for (const [tenant, [waiter]] of this.#waiting[kind]) {
        if (!this.#fits(kind, tenant)) continue;
        this.leave(waiter);
        return waiter;
      }
    }
    return undefined;
  }

  #takeAll(kind: SenderKind): Waiter[] {
    const waiters = [...this.#waiting[kind].values()].flat();
    this.#waiting[kind].clear();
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
    if (sender.kind === kind) return;
    if (this.#waiting[sender.kind].size > 0) {
      for (const waiter of this.#takeAll(sender.kind)) {
        this.#enqueue(waiter, waiter.sender === sender ? kind : sender.kind);
      }
    }
    sender.kind = kind;
  }
}
