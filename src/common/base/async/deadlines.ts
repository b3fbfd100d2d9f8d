import type { Clock, Timer } from '../interfaces/clock.ts';

/** An operation with a deadline. `Deadlines` calls `expire` when the deadline has passed. */
export interface Expiring {
  /** Expiry time, in ms as returned by `Clock.now()`. */
  readonly deadline: number;
  /** Position in the list of `Deadlines`, from 1; 0 = not in the list. */
  deadlineNumber: number;
  expire(): void;
}

/** A deadline fires at most this late, in ms. One timer for all deadlines costs less than one timer each. */
const GRAIN_MS = 10;

/** Tracks the deadlines of all pending operations with a single timer. */
export class Deadlines {
  readonly clock: Clock;
  /** The pending operations, in no order: removing one moves the last one into its place. */
  readonly #limited: Expiring[] = [];
  #timer: Timer | undefined;
  #timerAt = Number.POSITIVE_INFINITY;
  #stopsWhenIdle = false;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  add(limited: Expiring): void {
    if (!Number.isFinite(limited.deadline)) return;
    if (limited.deadlineNumber !== 0) return;
    limited.deadlineNumber = this.#limited.push(limited);
    if (limited.deadline < this.#timerAt) this.#arm(limited.deadline);
  }

  remove(limited: Expiring): void {
    const position = limited.deadlineNumber;
    if (position === 0) return;
    limited.deadlineNumber = 0;
    const last = this.#limited.pop();
    if (last !== undefined && last !== limited) {
      this.#limited[position - 1] = last;
      last.deadlineNumber = position;
    }
    if (this.#stopsWhenIdle) this.stopWhenIdle();
  }

  /** Switches to a mode in which the timer is cancelled whenever no deadline is pending, so the process can exit. */
  stopWhenIdle(): void {
    this.#stopsWhenIdle = true;
    if (this.#limited.length > 0) return;
    this.#timer?.cancel();
    this.#timerAt = Number.POSITIVE_INFINITY;
  }

  stop(): void {
    this.#timer?.cancel();
    for (const limited of this.#limited.splice(0)) limited.deadlineNumber = 0;
  }

  #arm(deadline: number): void {
    this.#timer?.cancel();
    this.#timerAt = deadline;
    const delayMs = Math.max(0, deadline - this.clock.now());
    this.#timer = this.clock.after(delayMs, () => this.#fire());
  }

  #fire(): void {
    this.#timerAt = Number.POSITIVE_INFINITY;
    const now = this.clock.now();
    let next = Number.POSITIVE_INFINITY;
    for (const limited of [...this.#limited]) {
      // An earlier `expire` callback may have removed this entry.
      if (limited.deadlineNumber === 0) continue;
      if (limited.deadline <= now) {
        this.remove(limited);
        limited.expire();
      } else {
        next = Math.min(next, limited.deadline);
      }
    }
    next = Math.max(next, now + GRAIN_MS);
    // An `expire` callback may have added a deadline and already set an earlier timer.
    if (next < this.#timerAt) this.#arm(next);
  }
}
