/**
 * Returns how much of the time between two readings of the clock counts as work, under a limit of `limitMs`.
 *
 * The clock also runs while the thread does not: when the process is stopped, its virtual machine moves, the host is busy,
 * or garbage is collected. One long gap cannot be told from such a pause, so it counts as at most half the limit. Thus a
 * single pause never uses up a limit, and work whose every step is long still ends after two of them.
 */
export function workIn(gapMs: number, limitMs: number): number {
  return Math.min(gapMs, limitMs / 2);
}

/** Decides that a statement has run too long on its thread. It adds up the work between readings of the clock. */
export class Stopwatch {
  /** 0 = no limit. The owner then need not read the clock. */
  readonly limitMs: number;
  #workMs = 0;
  #readAt = Number.POSITIVE_INFINITY;

  constructor(limitMs: number) {
    this.limitMs = limitMs;
  }

  /** Begins a statement. Without `now`, its time counts from the first `isOver`, so that a short one never reads the clock. */
  restart(now: number = Number.POSITIVE_INFINITY): void {
    this.#workMs = 0;
    this.#readAt = now;
  }

  /** Takes a reading, and returns whether the statement has used up its `share` of the limit. */
  isOver(now: number, share = 1): boolean {
    if (now > this.#readAt) this.#workMs += workIn(now - this.#readAt, this.limitMs);
    this.#readAt = now;
    return this.limitMs > 0 && this.#workMs >= share * this.limitMs;
  }
}
