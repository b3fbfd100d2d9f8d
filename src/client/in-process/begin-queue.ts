import type { Clock } from '../../common/base/index.ts';
import type { TurnBudget } from '../../common/paths/index.ts';

/** Number of transactions that may begin in one iteration of the event loop. It only bounds the number of timers. */
const BEGINS_MAX = 256;

/**
 * Lets the read-only transactions on this thread begin one after another. If hundreds took turns query by query, each
 * would stay open for the time of all, and would have to move to a reader thread, where it costs several times as much.
 *
 * Each begins in a timer of its own, so the one before it has ended by then, or waits for something. None waits for the
 * end of another, so transactions that depend on each other cannot deadlock here.
 */
export class BeginQueue {
  readonly #clock: Clock;
  readonly #turn: TurnBudget;
  readonly #waiting: (() => void)[] = [];
  #timers = 0;

  constructor(clock: Clock, turn: TurnBudget) {
    this.#clock = clock;
    this.#turn = turn;
  }

  /** Resolves when a transaction may begin. */
  enter(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      this.#setTimers();
    });
  }

  readonly #setTimers = (): void => {
    const wanted = Math.min(this.#waiting.length, BEGINS_MAX);
    for (; this.#timers < wanted; this.#timers++) this.#clock.after(0, this.#beginNext);
  };

  readonly #beginNext = (): void => {
    this.#timers--;
    if (this.#turn.admitsTransaction) {
      this.#waiting.shift()?.();
      this.#setTimers();
    } else if (this.#timers === 0) void this.#turn.nextTurn?.then(this.#setTimers);
  };
}
