import type { AdoptedTransactions } from '../../app/index.ts';
import { messageOf, must } from '../../common/base/index.ts';
import { backgroundClock } from '../../common/platform/index.ts';
import { lostPages } from '../failure.ts';
import type { Callback, LatestStatement, Outcome, Report } from '../handover.ts';
import type { Answer } from '../protocol.ts';
import { CallerTransaction, REPORT_MS } from './caller-transaction.ts';

/** The open transactions that the bridge's thread has offered to this one, by the number of their connection. */
export class CallerTransactions {
  readonly #adopted: AdoptedTransactions;
  readonly #open = new Map<number, CallerTransaction>();
  readonly #postLatest: (statement: LatestStatement) => void;
  #isPostDue = false;

  constructor(adopted: AdoptedTransactions, postLatest: (statement: LatestStatement) => void) {
    this.#adopted = adopted;
    this.#postLatest = postLatest;
  }

  /** A transaction that awaits something makes no call, yet an operator needs its last statement if it blocks writes. */
  readonly #onStatement = (): void => {
    if (this.#isPostDue) return;
    this.#isPostDue = true;
    backgroundClock.after(REPORT_MS, () => {
      this.#isPostDue = false;
      for (const [id, { latest }] of this.#open)
        if (latest !== undefined) this.#postLatest({ id, sql: latest });
    });
  };

  of(id: number): CallerTransaction | undefined {
    return this.#open.get(id);
  }

  /** Takes the answer to a call of a connection. */
  update(id: number, { state, handover }: Pick<Answer, 'state' | 'handover'>): void {
    const known = this.#open.get(id);
    if (typeof handover !== 'object') known?.end(handover === 'accepted');
    else if (handover.origin === undefined) must(known).resume(handover);
    else {
      known?.end(false);
      this.#open.set(
        id,
        new CallerTransaction(id, this.#adopted, handover.origin, handover, this.#onStatement),
      );
    }
    if (state !== 'in transaction') this.#open.delete(id);
  }

  /** Returns the reports of all connections, because the guards of a database must see its statements in their order. */
  takeReports(): Report[] {
    return [...this.#open.values()].flatMap((transaction) => transaction.takeReport() ?? []);
  }

  /** Never throws, since the bridge's thread is blocked until it has the outcome. */
  serve(callback: Callback): Outcome<unknown> {
    try {
      return must(this.#open.get(callback.id)).serve(callback);
    } catch (error) {
      return { failure: lostPages(messageOf(error)) };
    }
  }
}
