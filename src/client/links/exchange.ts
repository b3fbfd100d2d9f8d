import {
  type Clock,
  DecodeError,
  IdTable,
  QuorateError,
  type Timer,
  type Value,
  withResolvers,
} from '../../common/base/index.ts';
import {
  type ExtensionRequest,
  type ExtensionResponse,
  ExtensionRowsReader,
} from '../../common/wire/index.ts';
import type { Call, EndListener } from '../call.ts';
import { NotAnswered } from '../errors.ts';
import type { RowsHandler, Run } from './link.ts';

/**
 * Decides which places on a connection a request may take, and which others it precedes. 'free': its transaction is
 * open and waits for no other one, since it has the turn to write or only reads. 'begun': its transaction is open, and
 * may have to wait for the turn to write. 'writer': it may wait for that turn, and nothing is open. 'reader': it waits
 * for no transaction.
 */
export type SenderKind = 'free' | 'begun' | 'writer' | 'reader';

/**
 * Senders in the order in which they get places. Open transactions continue before others begin. Writers may not take
 * all places, so that readers always find some.
 */
const KINDS = ['free', 'begun', 'writer', 'reader'] as const;

/** Whether a sender of this kind may wait for its turn to write. */
function mayWait(kind: SenderKind): boolean {
  return kind === 'begun' || kind === 'writer';
}

/** Sends requests in the order of their calls: a stream, or one request by itself. */
export interface Sender {
  kind: SenderKind;
}

export interface Waiter {
  readonly sender: Sender;
  send(): void;
}

export type RowsResponse = Extract<ExtensionResponse, { type: 'rows' }>;
export type FinalResponse = Extract<ExtensionResponse, { request: number }>;

/** Handles the answers of the server to a request. */
export interface Pending {
  /** Clock.now() in ms after which nobody waits for the answer. */
  readonly until: number;
  /** Kind of its sender when it was sent. */
  readonly senderKind: SenderKind;
  rows(response: RowsResponse): void;
  /** Called with the final answer, or with the reason why the connection ended before. */
  end(result: FinalResponse | Error): void;
}

/** The server answers by the deadline. Its answer may take this much longer to arrive. */
const ANSWER_GRACE_MS = 250;
const NOTHING = (): void => undefined;

export interface ExchangePort {
  readonly clock: Clock;
  /** Sends a request that has a place. If it throws, nothing was sent. */
  begin(exchange: Exchange): void;
  send(request: ExtensionRequest): void;
  /** The request no longer waits for a place. If it was sent and its answer still comes, that is ignored. */
  abandon(exchange: Exchange): void;
}

/**
 * One request, from its creation to its final answer or the end of its call. For a run it also decodes the rows, and
 * lets the server send more as the caller takes them.
 */
export class Exchange implements Pending, Waiter, EndListener {
  readonly #answer = withResolvers<FinalResponse>();
  readonly answer = this.#answer.promise;
  readonly sender: Sender;
  senderKind: SenderKind;
  /** Returns the message, given the number of the request. */
  readonly encode: (request: number) => Uint8Array;
  readonly call: Call;
  /** Number of the request; 0 = not sent. */
  request = 0;
  readonly #port: ExchangePort;
  readonly #run: Run | undefined;
  readonly #handler: RowsHandler | undefined;
  readonly #readers: ExtensionRowsReader[] = [];
  /** `explain` of the call before the request waited for a place. */
  #explainBefore: (() => string) | undefined;
  #grace: Timer | undefined;
  /** Batches that the caller has received and not taken. */
  #untaken = 0;
  #since = 0;
  /** Whether batches are accepted even if the caller does not take them. */
  #isAwaited = false;
  /** Why the caller does not want the received rows. */
  refused: QuorateError | undefined;

  constructor(
    port: ExchangePort,
    call: Call,
    sender: Sender,
    encode: (request: number) => Uint8Array,
    run?: Run,
  ) {
    this.sender = sender;
    this.senderKind = sender.kind;
    this.encode = encode;
    this.#port = port;
    this.call = call;
    this.#run = run;
    this.#handler = run?.rows?.();
  }

  get until(): number {
    return this.call.deadline + ANSWER_GRACE_MS;
  }

  /** The request has no place yet. `explain` returns the reason, for the message after a timeout. */
  wait(explain: () => string): void {
    this.#explainBefore = this.call.explain;
    this.call.explain = explain;
    this.call.listeners.add(this);
  }

  /** Sends the request after its wait for a place. */
  send(): void {
    this.call.explain = this.#explainBefore;
    try {
      this.#port.begin(this);
    } catch (error) {
      this.call.listeners.delete(this);
      this.#answer.reject(error);
    }
  }

  end(result: FinalResponse | Error): void {
    this.#grace?.cancel();
    this.call.listeners.delete(this);
    if (result instanceof Error) {
      this.#answer.reject(new NotAnswered(result.message, true, this.call.ended, result));
    } else this.#answer.resolve(result);
  }

  callEnded(reason: QuorateError): void {
    const port = this.#port;
    const { request } = this;
    const giveUp = (): void => {
      port.abandon(this);
      this.#answer.reject(new NotAnswered(reason.message, request !== 0, reason));
    };
    if (request !== 0) port.send({ type: 'cancel', request });
    if (request === 0 || reason.code !== 'TIMEOUT') giveUp();
    else this.#grace = port.clock.after(ANSWER_GRACE_MS, giveUp);
  }

  /** Clock.now() in ms since which the server waits for the caller to take rows; undefined = it does not wait. */
  get untakenSince(): number | undefined {
    return this.#untaken > 0 ? this.#since : undefined;
  }

  rows({ statementIndex, batch }: RowsResponse): void {
    const run = this.#run;
    if (run === undefined) return;
    if (this.refused !== undefined) {
      this.#credit();
      return;
    }
    this.#readers[statementIndex] ??= new ExtensionRowsReader(run.integers);
    const reader = this.#readers[statementIndex];
    let values: Value[][];
    try {
      values = reader.batch(batch);
    } catch (error) {
      if (error instanceof DecodeError || !(error instanceof QuorateError)) throw error;
      // The caller's own limit was exceeded (INTEGER_RANGE). The remaining rows are not wanted, but the outcome is.
      this.refused = error;
      if (run.write) this.#credit();
      else this.#port.send({ type: 'cancel', request: this.request });
      return;
    }
    // If another statement follows, its rows are wanted too.
    const last = reader.ended && statementIndex === run.statements.length - 1;
    const taken = last ? NOTHING : (): void => this.#taken();
    if (!last && this.#untaken++ === 0) this.#since = this.#port.clock.now();
    if (this.#isAwaited) taken();
    if (this.#handler === undefined) taken();
    else this.#handler(statementIndex, reader.columns ?? [], values, taken);
  }

  /**
   * The next request on the stream waits for the end of this one. From now on, rows that the caller does not take are
   * buffered.
   */
  awaited(): void {
    this.#isAwaited = true;
    while (this.#untaken > 0) this.#taken();
  }

  #taken(): void {
    if (this.#untaken === 0) return;
    this.#untaken--;
    this.#since = this.#port.clock.now();
    this.#credit();
  }

  #credit(): void {
    this.#port.send({ type: 'credit', request: this.request, batches: 1 });
  }
}

/**
 * The unanswered requests that a server accepts on one connection, and those that wait for a place among them. Some
 * places are reserved: if requests that wait for their turn to write took all of them, the transaction before them
 * could not end.
 */
export class RequestWindow {
  readonly #unanswered = new IdTable<Pending>();
  readonly #waiting: Readonly<Record<SenderKind, Waiter[]>> = {
    free: [],
    begun: [],
    writer: [],
    reader: [],
  };
  waiting = 0;
  /** Number of unanswered requests that the server accepts. */
  size = 1;
  /** Number of unanswered requests that may wait for their turn to write. */
  #writers = 0;

  get unanswered(): number {
    return this.#unanswered.size;
  }

  get(request: number): Pending | undefined {
    return this.#unanswered.get(request);
  }

  all(): readonly Pending[] {
    return this.#unanswered.values();
  }

  /**
   * Whether there is a place for a request of this kind, with `before` requests ahead of it; by default all that wait.
   */
  isFree(kind: SenderKind, before: number = this.#waiting[kind].length): boolean {
    if (before > 0) return false;
    const { size } = this;
    const taken = this.#unanswered.size;
    if (kind === 'free') return taken < size;
    if (taken >= size - Math.floor(size / 8)) return false;
    return !mayWait(kind) || this.#writers < Math.max(1, size - Math.ceil(size / 4));
  }

  sent(request: number, pending: Pending): void {
    this.#unanswered.set(request, pending);
    if (mayWait(pending.senderKind)) this.#writers++;
  }

  /** Keeps the place of a request whose answers nobody wants. `end` is called with the final one. */
  ignore(request: number, end: () => void = NOTHING): void {
    const senderKind = this.#unanswered.get(request)?.senderKind ?? 'reader';
    this.#unanswered.set(request, { until: 0, senderKind, rows: NOTHING, end });
  }

  /** Frees the place of a request. Returns the object that waits for its answer. */
  answered(request: number): Pending | undefined {
    const pending = this.#unanswered.take(request);
    if (pending !== undefined && mayWait(pending.senderKind)) this.#writers--;
    return pending;
  }

  wait(waiter: Waiter): void {
    this.waiting++;
    this.#waiting[waiter.sender.kind].push(waiter);
  }

  leave(waiter: Waiter): void {
    const queue = this.#waiting[waiter.sender.kind];
    queue.splice(queue.indexOf(waiter), 1);
    this.waiting--;
  }

  next(): Waiter | undefined {
    const kind = KINDS.find((each) => this.#waiting[each].length > 0 && this.isFree(each, 0));
    const waiter = kind === undefined ? undefined : this.#waiting[kind][0];
    if (waiter !== undefined) this.leave(waiter);
    return waiter;
  }

  /** Fails all requests, since the connection has ended. Those that wait find that out when they are sent. */
  close(reason: Error): void {
    const unanswered = this.all();
    this.#unanswered.clear();
    const waiting = KINDS.flatMap((kind) => this.#waiting[kind].splice(0));
    this.waiting = 0;
    for (const pending of unanswered) pending.end(reason);
    for (const waiter of waiting) waiter.send();
  }

  /** Changes the kind of a sender, and moves its waiting requests to the queue of that kind. */
  change(sender: Sender, kind: SenderKind): void {
    if (sender.kind === kind) return;
    for (const waiter of this.#waiting[sender.kind].splice(0)) {
      this.#waiting[waiter.sender === sender ? kind : sender.kind].push(waiter);
    }
    sender.kind = kind;
  }
}
