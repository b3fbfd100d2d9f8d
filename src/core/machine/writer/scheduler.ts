import { TIMED_OUT } from '../statement/failure.ts';
import { take } from '../statement/request-loop.ts';
import { GroupCommit } from './group-commit.ts';
import type { MachineParts } from './parts.ts';
import type { SessionJob } from './session.ts';

/**
 * Chooses the request that runs next. While a long statement holds the SQL thread, requests for other databases take
 * turns with it, and requests for the same database still time out on schedule.
 */
export class Scheduler {
  readonly #state: MachineParts;
  readonly #groupCommit: GroupCommit;
  readonly #kinds = [
    () => this.#nextRequest(),
    () => this.#nextMessage(),
    () => this.#state.queue.pump(),
  ];
  #kind = 0;

  constructor(state: MachineParts) {
    this.#state = state;
    this.#groupCommit = new GroupCommit(state);
  }

  /** Serves other requests and checks time limits while a statement is suspended. */
  serve(): void {
    const { clock, guard, transactions, queue, requests } = this.#state;
    transactions.expire();
    for (const job of guard.overduePreempted(clock.now())) requests.fail(job, TIMED_OUT);
    while (this.#state.decisions.length === 0 && !guard.turnIsOver && this.step());
    queue.expire(requests.ready);
  }

  /**
   * Runs the next request that can proceed: first those already begun, then new ones, then those in the write queue.
   * While a statement is suspended, the three kinds alternate, since time may run out before all are served.
   */
  step(): boolean {
    if (!this.#state.guard.isNested) this.#kind = 0;
    for (let tried = 0; tried < this.#kinds.length; tried++) {
      const goOn = this.#kinds[this.#kind++ % this.#kinds.length];
      if (goOn()) return true;
    }
    return false;
  }

  #nextRequest(): boolean {
    const { guard, requests } = this.#state;
    const isFree = ({ submit }: SessionJob): boolean => !this.#state.isBusy(submit.database);
    const job =
      guard.nextPreempted(isFree) ?? take(requests.ready, (each) => each.done || isFree(each));
    if (job === undefined) return false;
    this.#state.run(job);
    return true;
  }

  #nextMessage(): boolean {
    const { guard, messages, requests } = this.#state;
    if (!guard.isNested && messages.length > 1 && this.#groupCommit.run(messages)) return true;
    const message = this.#state.nextMessage();
    if (message === undefined) return false;
    if (message.kind === 'submit' && this.#state.isBusy(message.database)) requests.hold(message);
    else this.#state.handle(message);
    return true;
  }
}
