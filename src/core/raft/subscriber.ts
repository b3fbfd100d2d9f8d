import type { LogIndex } from '../../common/base/index.ts';
import { Progress } from './progress.ts';

/** How much later than the majority a replica may store entries on average, in ms. */
const TOLERATED_MS = 5;
/** It lags once its delays beyond that add up to more than this. One delay counts no more, so a pause alone is no lag. */
const EXCESS_MS_MAX = 100;
/** The share of the passing time that is taken off that sum, so that a replica also recovers without writes. */
const FORGIVEN_SHARE = 0.01;
/**
 * Quick writes take off at most this further share of the time. A stall is measured as one delay, however many writes
 * wait for it, so without this limit the many quick writes between two stalls would make up for it.
 */
const REPAID_SHARE = 0.05;

/**
 * Replication state of a replica: a node that gets the log, but is in no configuration.
 *
 * It also measures how long commits would wait for the replica if it held a read lease (R15). For example, one that is
 * always 80 ms late has an excess of 75 ms after one write, and of 150 ms after two, so its lease is not renewed. One
 * that stands still for 80 ms of every 300 gains 75 ms with each stall, and loses at most 15 ms before the next.
 */
export class Subscriber extends Progress {
  /** The newest index that a majority has stored. */
  #majority = 0;
  /** The delay that is being measured: an index, and when the majority had stored it. */
  #awaited: { readonly index: LogIndex; readonly since: number } | undefined;
  #excessMs = 0;
  #measuredAt = 0;

  /** Call this whenever the match index of a voter or of this replica has grown. */
  compareWith(majority: LogIndex, now: number): void {
    const isSent = this.state === 'pipeline' && this.next > majority;
    if (majority > this.#majority && isSent) this.#awaited ??= { index: majority, since: now };
    this.#majority = majority;
    if (this.#awaited === undefined || this.match < this.#awaited.index) return;
    const delayMs = Math.min(now - this.#awaited.since, EXCESS_MS_MAX);
    const changeMs = Math.max(delayMs - TOLERATED_MS, -(now - this.#measuredAt) * REPAID_SHARE);
    this.#excessMs = Math.min(this.#excessAt(now) + changeMs, 2 * EXCESS_MS_MAX);
    this.#measuredAt = now;
    this.#awaited = undefined;
  }

  lags(now: number): boolean {
    return this.#excessAt(now) > EXCESS_MS_MAX;
  }

  #excessAt(now: number): number {
    return Math.max(0, this.#excessMs - (now - this.#measuredAt) * FORGIVEN_SHARE);
  }
}
