import type { Clock } from '../../common/base/index.ts';
import { withoutValues } from '../../common/metrics/index.ts';
import type { LinkStream } from '../links/link.ts';

export const REPORT_MS = 250;
/** Stands for the last statement of a transaction that has run none. */
export const BEGIN = 'begin immediate';

/** A transaction that runs on this thread. The leader sees none of its statements. */
export interface OpenTransaction {
  readonly stream: LinkStream;
  readonly beganAt: number;
  /** The last statement since the last report, if any. */
  unreported: string | undefined;
  /** Whether the leader has been told anything that is true of this transaction only. */
  isReported: boolean;
}

/** Tells the leader what long transactions do, for `cluster.activity`. Short ones cost no message. */
export class ProgressReports {
  readonly #clock: Clock;
  readonly #open: OpenTransaction[] = [];
  #isDue = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  begin(stream: LinkStream, beganAt: number, isReported = false): OpenTransaction {
    const transaction = { stream, beganAt, unreported: BEGIN, isReported };
    this.#open.push(transaction);
    if (!this.#isDue) this.#schedule();
    return transaction;
  }

  end(transaction: OpenTransaction): void {
    const at = this.#open.indexOf(transaction);
    if (at >= 0) this.#open.splice(at, 1);
  }

  #schedule(): void {
    this.#isDue = this.#open.length > 0;
    if (this.#isDue) this.#clock.after(REPORT_MS, () => this.#report()).unref?.();
  }

  #report(): void {
    const now = this.#clock.now();
    for (const transaction of this.#open) {
      const { stream, beganAt, unreported } = transaction;
      if (unreported === undefined || now - beganAt < REPORT_MS) continue;
      stream.report?.({
        ageMs: Math.round(now - beganAt),
        sql: withoutValues(unreported),
        queued: 0,
      });
      transaction.unreported = undefined;
      transaction.isReported = true;
    }
    this.#schedule();
  }
}
