import type { Submit } from '../messages.ts';
import { QUEUE_FULL, TIMED_OUT } from '../statement/failure.ts';
import type { MachineParts } from './parts.ts';
import type { WriterJob } from './writer-session.ts';

/**
 * Chooses the request that runs next. While a long statement holds the SQL thread, requests for other databases take
 * turns with it, and requests for the same database still time out on schedule.
 */
export class Scheduler {
  readonly #state: MachineParts;
  readonly #kinds = [
    () => this.#nextRequest(),
    () => this.#nextMessage(),
    () => this.#state.queue.pump(),
  ];
  #kind = 0;

  constructor(state: MachineParts) {
    this.#state = state;
  }

  /** Serves other requests and checks time limits while a statement is suspended. */
  serve(): void {
    const { clock, guard, transactions, queue, ready } = this.#state;
    transactions.expire();
    for (const job of guard.overduePreempted(clock.now())) this.#state.fail(job, TIMED_OUT);
    while (this.#state.decisions.length === 0 && !guard.mustResume && this.step());
    queue.expire(ready);
  }

  /**
   * Runs the next request that can proceed: first those already begun, then new ones, then those in the write queue.
   * While a statement is suspended, the three kinds alternate, since time may run out before all are served. Returns
   * false if there is nothing left to do.
   */
  step(): boolean {
    if (!this.#state.guard.isNested) this.#kind = 0;
    for (let tried = 0; tried < this.#kinds.length; tried++) {
      const goOn = this.#kinds[this.#kind++ % this.#kinds.length];
      if (goOn()) return true;
    }
    return this.#state.nextRound();
  }

  #nextRequest(): boolean {
    const job = this.#state.nextJob((each) => this.#isFree(each));
    if (job === undefined) return false;
    this.#state.run(job);
    return true;
  }

  /** A request that was stopped for others keeps its place. Only open transactions go on before it (S18). */
  #isFree({ submit: { database }, session, preemption }: WriterJob): boolean {
    if (this.#state.isBusy(database)) return false;
    const mayGoFirst = preemption !== undefined || session.inTransaction;
    return mayGoFirst || !this.#state.guard.hasPreempted(database);
  }

  /** Whether an earlier request of the database is running, or waits only for the thread. */
  #hasEarlier(database: string): boolean {
    const { guard, ready } = this.#state;
    if (this.#state.isBusy(database) || guard.hasPreempted(database)) return true;
    return ready.some(({ done, submit }) => !done && submit.database === database);
  }

  #nextMessage(): boolean {
    const message = this.#state.nextMessage();
    if (message === undefined) return false;
    if (message.kind === 'submit' && this.#hasEarlier(message.database)) this.#hold(message);
    else this.#state.handle(message);
    return true;
  }

  /** Accepts a request that must let an earlier one of its database go first. */
  #hold(submit: Submit): void {
    const { clock, limits, queue, ready } = this.#state;
    const job = this.#state.accept(submit);
    if (job.isBackground) {
      ready.push(job);
      return;
    }
    job.queuedAt = clock.now();
    // No queue timeout inside a transaction: it must not fail just because its next statement came at a bad time.
    if (!job.session.inTransaction) job.waitsSince = clock.now();
    const isFull =
      ready.length >= limits.writeQueue && queue.lengthOf(submit.database) >= limits.writeQueue;
    if (isFull) this.#state.fail(job, QUEUE_FULL);
    else ready.push(job);
  }
}
