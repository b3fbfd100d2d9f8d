import type { Deadlines, Limited } from '../../../common/base/index.ts';

/**
 * A time limit of a session's transaction. It can also be polled, because no timer fires while a statement holds the
 * thread. It has no platform timer of its own: it is reset with each statement, and resetting a timer would cost as
 * much as a short statement.
 */
export class Expiry implements Limited {
  deadline = Number.POSITIVE_INFINITY;
  deadlineNumber = 0;
  readonly #deadlines: Deadlines;
  readonly #run: () => void;

  constructor(deadlines: Deadlines, run: () => void) {
    this.#deadlines = deadlines;
    this.#run = run;
  }

  /** Sets the deadline to `delayMs` from now, replacing any earlier deadline. */
  set(delayMs: number): void {
    this.cancel();
    this.deadline = this.#deadlines.clock.now() + delayMs;
    this.#deadlines.add(this);
  }

  cancel(): void {
    this.#deadlines.remove(this);
    this.deadline = Number.POSITIVE_INFINITY;
  }

  /** Runs the callback if the deadline has passed. */
  check(nowMs: number): void {
    if (nowMs >= this.deadline) this.expire();
  }

  expire(): void {
    this.cancel();
    this.#run();
  }
}
