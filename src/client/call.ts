import {
  type Clock,
  type Deadlines,
  type Limited,
  onAbort,
  QuorateError,
  withResolvers,
} from '../common/base/index.ts';
import { NotAnswered } from './errors.ts';

/** Called if a call ends before its result has arrived. */
export interface EndListener {
  callEnded(reason: QuorateError): void;
}

/** One API call of the program. Its deadline and abort signal cover all attempts together. */
export class Call implements Limited {
  readonly clock: Clock;
  readonly deadline: number;
  readonly #deadlines: Deadlines;
  deadlineNumber = 0;
  readonly #signal: AbortSignal | undefined;
  /** Listeners that are called if `end` ends the call before it has a result. */
  readonly listeners = new Set<EndListener>();
  readonly #timeoutMs: number;
  #unlisten: (() => void) | undefined;
  /** Reason why the call is over; undefined while it runs. Only `end` sets it. */
  ended: QuorateError | undefined;
  /** Key of this call in its database handle's table of running calls. */
  number = 0;
  /** Error of the last attempt, for the message of a timeout. */
  lastFailure: unknown;
  /** Explains why there is no leader, while the call waits for one. Used in the message of a timeout. */
  explain: (() => string) | undefined;
  /** Describes what blocks the call, such as a lock or a transaction. Added to the message of a timeout. */
  obstacle: (() => string) | undefined;

  constructor(deadlines: Deadlines, timeoutMs: number, signal?: AbortSignal) {
    const { clock } = deadlines;
    this.clock = clock;
    this.#timeoutMs = timeoutMs;
    this.deadline = clock.now() + timeoutMs;
    this.#deadlines = deadlines;
    this.#signal = signal;
    deadlines.add(this);
    if (signal?.aborted) this.#abort();
    else this.#unlisten = onAbort(signal, this.#abort);
  }

  /**
   * Returns a second call for the same work, whose deadline is `extraMs` later and which ignores this call's signal.
   * The new call must be finished separately.
   */
  outliving(extraMs: number): Call {
    return new Call(this.#deadlines, this.remainingMs + extraMs);
  }

  readonly #abort = (): void => {
    this.end(new QuorateError('ABORTED', 'the call was aborted', { cause: this.#signal?.reason }));
  };

  /** Ends the call with TIMEOUT. Called when the deadline has passed. */
  expire(): void {
    const last = this.lastFailure;
    const failure = last instanceof Error ? `; last: ${last.message}` : '';
    const reasons = [this.explain?.() ?? '', this.obstacle?.() ?? ''].filter(Boolean);
    const text = [`no result within ${this.#timeoutMs} ms${failure}`, ...reasons].join('; ');
    this.end(
      new QuorateError('TIMEOUT', text, {
        retryable: true,
        leader: last instanceof QuorateError ? last.leader : undefined,
        cause: last,
      }),
    );
  }

  /** Milliseconds left; at least 1 while the call has not ended. */
  get remainingMs(): number {
    return Math.max(1, Math.ceil(this.deadline - this.clock.now()));
  }

  /** Ends the call with an error. If called several times, only the first error counts. */
  end(reason: QuorateError): void {
    if (this.ended !== undefined) return;
    this.ended = reason;
    this.finish();
    const listeners = [...this.listeners];
    this.listeners.clear();
    for (const listener of listeners) listener.callEnded(reason);
  }

  /** Frees timer and signal. Must be called when the call has its result. */
  finish(): void {
    this.#deadlines.remove(this);
    this.#unlisten?.();
  }

  /** Adds a listener, or calls it at once if the call is over. */
  listen(listener: EndListener): void {
    if (this.ended === undefined) this.listeners.add(listener);
    else listener.callEnded(this.ended);
  }

  /** Throws NotAnswered if the call is over. */
  check(): void {
    if (this.ended !== undefined) throw notSent(this.ended);
  }

  /** Resolves to the promise's result, or rejects with NotAnswered if the call ends first. */
  race<T>(promise: Promise<T>): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      const listener: EndListener = { callEnded: (reason) => reject(notSent(reason)) };
      this.listen(listener);
      promise.then(resolve, reject).then(() => this.listeners.delete(listener));
    });
  }

  /** Waits for `promise` until the call ends. On a timeout, the error message includes the text of `obstacle`. */
  async waitFor(promise: Promise<void>, obstacle: () => string): Promise<void> {
    const before = this.obstacle;
    this.obstacle = obstacle;
    try {
      await this.race(promise);
    } finally {
      this.obstacle = before;
    }
  }

  /** Sleeps for `delayMs`, or until `wake` resolves. Throws NotAnswered if the call ends first. */
  async sleep(delayMs: number, wake?: Promise<unknown>): Promise<void> {
    const slept = withResolvers<void>();
    const timer = this.clock.after(delayMs, slept.resolve);
    try {
      await this.race(wake === undefined ? slept.promise : Promise.race([slept.promise, wake]));
    } finally {
      timer.cancel();
    }
  }
}

function notSent(reason: QuorateError): NotAnswered {
  return new NotAnswered(reason.message, false, reason);
}

/** Waits for `delayMs`. Unlike `Call.sleep`, no deadline or signal ends the wait. */
export function pause(clock: Clock, delayMs: number): Promise<void> {
  return new Promise((resolve) => clock.after(delayMs, resolve));
}
