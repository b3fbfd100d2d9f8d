import { type Clock, QuorateError } from '../../../common/base/index.ts';
import {
  bytesOf,
  type CheckedTime,
  isDraftConflict,
  type Shown,
  type Step,
} from '../../../common/drafts/index.ts';
import { classify } from '../../../common/sql/index.ts';
import type { Connection } from '../../engine/index.ts';
import { NeedsLock, replayStep } from '../statement/steps.ts';

/** CURRENT_TIMESTAMP and unixepoch() change after this time. */
const SECOND_MS = 1_000;

/** SQLite's clock in the drafts of one thread. It notices when a step reads it, and can show another time. */
export class DraftClock implements Clock {
  readonly #clock: Clock;
  #use: { readonly fixedMs?: number | undefined; readMs?: number } = {};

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
    this.#use.readMs = this.#use.fixedMs ?? this.#clock.wallMs();
    return this.#use.readMs;
  }

  /** Runs a step, and returns the time that it has read, if any. A reader may run other steps in the middle of a long one. */
  during<T>(
    run: () => T,
    fixedMs?: number,
  ): { readonly result: T; readonly readMs: number | undefined } {
    const outer = this.#use;
    this.#use = { fixedMs };
    try {
      const result = run();
      return { result, readMs: this.#use.readMs };
    } finally {
      this.#use = outer;
    }
  }
}

/** A step with all that it has shown in its draft. */
export type ShownStep = Step & { readonly shown: Shown };

/**
 * Finds out whether a draft is about to show the time, which would make it conflict whenever a second begins. Its steps
 * run once more on a second connection, at another time, so SQLite itself follows the time through defaults, triggers
 * and views. That connection stays open, so that no step runs there twice.
 */
export class ClockCheck {
  readonly #clock: DraftClock;
  readonly #checked: CheckedTime;
  readonly #secondConnection: () => Connection;
  /** The steps that have not run on the second connection yet. */
  readonly #steps: { readonly step: ShownStep; readonly readMs: number }[] = [];
  /** The latest time that a step has read. */
  #readMs: number | undefined;
  /** About how much memory those steps take. */
  bytes = 0;

  constructor(clock: DraftClock, checked: CheckedTime, secondConnection: () => Connection) {
    this.#clock = clock;
    this.#checked = checked;
    this.#secondConnection = secondConnection;
  }

  add(step: ShownStep, readMs: number | undefined): void {
    this.#readMs = readMs ?? this.#readMs;
    // A query leaves nothing behind for later steps, and cannot show a time that nobody has read.
    if (this.#readMs === undefined && classify(step.sql).kind === 'select') return;
    this.#steps.push({ step, readMs: this.#readMs ?? 0 });
    this.bytes += bytesOf(step) + (step.random?.length ?? 0);
    for (const batch of step.shown.rows) this.bytes += batch.length;
  }

  /** Call this before a result is shown. Throws NeedsLock if a step would show something else at the other time. */
  verify(): void {
    if (this.#readMs === undefined) return;
    const connection = this.#secondConnection();
    this.bytes = 0;
    try {
      for (const { step, readMs } of this.#steps.splice(0))
        this.#clock.during(() => replayStep(connection, step, step.shown), this.#otherTime(readMs));
    } catch (error) {
      throw error instanceof QuorateError && isDraftConflict(error)
        ? new NeedsLock('clock')
        : error;
    }
  }

  /** Returns the time a second later, or for 'fractions' half a second away within the same second. */
  #otherTime(readMs: number): number {
    if (this.#checked === 'seconds') return readMs + SECOND_MS;
    const half = SECOND_MS / 2;
    return readMs % SECOND_MS < half ? readMs + half : readMs - half;
  }
}
