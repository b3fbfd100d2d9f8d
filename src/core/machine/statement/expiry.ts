import type { Deadlines, Expiring } from '../../../common/base/index.ts';

/**
 * A time limit of a transaction, which can also be polled, because no timer fires while a statement blocks the thread.
 * All limits share one timer: they change with each statement, and resetting a timer costs as much as a short query.
 */
export class Expiry implements Expiring {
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
