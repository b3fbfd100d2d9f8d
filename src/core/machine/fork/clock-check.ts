import { type Clock, QuorateError } from '../../../common/base/index.ts';
import { bytesOf, isDraftConflict, type Shown, type Step } from '../../../common/drafts/index.ts';
import { classify } from '../../../common/sql/index.ts';
import type { Connection } from '../../engine/index.ts';
import { NeedsLock, replayStep } from '../statement/steps.ts';

/** CURRENT_TIMESTAMP and unixepoch() change after this time. */
const LATER_MS = 1_000;

/** SQLite's clock in the drafts of one thread. It notices when a step reads it, and can run ahead. */
export class DraftClock implements Clock {
  readonly #clock: Clock;
  #use = { aheadMs: 0, isRead: false };

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  now(): number {
    return this.#clock.now();
  }

  after(delayMs: number, run: () => void): ReturnType<Clock['after']> {
    return this.#clock.after(delayMs, run);
  }

  wallMs(): number {
    this.#use.isRead = true;
    return this.#clock.wallMs() + this.#use.aheadMs;
  }

  /** Runs a step, and says whether it has read the time. A reader may run other steps in the middle of a long one. */
  during<T>(aheadMs: number, run: () => T): { readonly result: T; readonly isRead: boolean } {
    const outer = this.#use;
    const use = { aheadMs, isRead: false };
    this.#use = use;
    try {
      const result = run();
      return { result, isRead: use.isRead };
    } finally {
      this.#use = outer;
    }
  }
}

/** A step with all that it has shown in its draft. */
export type ShownStep = Step & { readonly shown: Shown };

/**
 * Finds out whether a draft is about to show the time, which would make it conflict whenever a second begins. Its steps
 * run once more on a second connection, one second later, so SQLite itself follows the time through defaults, triggers
 * and views. That connection stays open, so that no step runs there twice.
 */
export class ClockCheck {
  readonly #clock: DraftClock;
  readonly #secondConnection: () => Connection;
  /** The steps that have not run on the second connection yet. */
  readonly #steps: ShownStep[] = [];
  #hasReadClock = false;
  /** About how much memory those steps take. */
  bytes = 0;

  constructor(clock: DraftClock, secondConnection: () => Connection) {
    this.#clock = clock;
    this.#secondConnection = secondConnection;
  }

  add(step: ShownStep, hasReadClock: boolean): void {
    this.#hasReadClock ||= hasReadClock;
    // A query leaves nothing behind for later steps, and cannot show a time that nobody has read.
    if (!this.#hasReadClock && classify(step.sql).kind === 'select') return;
    this.#steps.push(step);
    this.bytes += bytesOf(step) + (step.random?.length ?? 0);
    for (const batch of step.shown.rows) this.bytes += batch.length;
  }

  /** Call this before a result is shown. Throws NeedsLock if a step would show something else a second later. */
  verify(): void {
    if (!this.#hasReadClock) return;
    const connection = this.#secondConnection();
    this.bytes = 0;
    try {
      for (const step of this.#steps.splice(0))
        this.#clock.during(LATER_MS, () => replayStep(connection, step, step.shown));
    } catch (error) {
      throw error instanceof QuorateError && isDraftConflict(error)
        ? new NeedsLock('clock')
        : error;
    }
  }
}
