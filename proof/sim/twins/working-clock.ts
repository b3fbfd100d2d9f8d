import type { Clock, Timer } from '../../../src/common/base/index.ts';

/** The time that each look at the clock takes. */
const TICK_MS = 0.01;

/**
 * The clock of a thread that runs SQL. Simulated time stands still within an event, so no statement would ever be long.
 * Here time passes whenever the thread looks at it, as SQLite's progress hook does. The rest of the world catches up.
 */
export class WorkingClock implements Clock {
  readonly #host: Clock;
  #last = 0;

  constructor(host: Clock) {
    this.#host = host;
  }

  now(): number {
    this.#last = Math.max(this.#host.now(), this.#last + TICK_MS);
    return this.#last;
  }

  wallMs(): number {
    return this.#host.wallMs();
  }

  after(delayMs: number, run: () => void): Timer {
    const aheadMs = Math.max(0, this.#last - this.#host.now());
    return this.#host.after(aheadMs + delayMs, run);
  }
}
