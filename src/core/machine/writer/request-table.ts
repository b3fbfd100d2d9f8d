import type { RequestEnd, RequestFailure, Submit } from '../messages.ts';
import { QUEUE_FULL } from '../statement/failure.ts';
import type { WriteQueue } from './queue.ts';
import type { SessionJob } from './session.ts';
import type { MachineState } from './state.ts';
import type { Transactions } from './transactions.ts';

type State = MachineState & { readonly queue: WriteQueue; readonly transactions: Transactions };

/** Keeps the requests that can continue on the SQL thread, and ends requests. */
export class RequestTable {
  readonly #state: State;
  /** Requests that can continue. Some may have ended meanwhile. */
  readonly ready: SessionJob[] = [];

  constructor(state: State) {
    this.#state = state;
  }

  /** Accepts a request while another statement runs on the same database. The request continues after that one. */
  hold(submit: Submit): void {
    const job = this.#state.accept(submit);
    // No queue timeout inside a transaction: it must not fail just because its next statement came at a bad time.
    if (!job.session.inTransaction) job.waitsSince = this.#state.clock.now();
    if (this.ready.length >= this.#state.limits.writeQueue) this.fail(job, QUEUE_FULL);
    else this.ready.push(job);
  }

  /** Ends a request with a failure. For requests that are queued, or whose client has not read all rows. */
  fail(job: SessionJob, reason: RequestFailure): void {
    if (job.done) return;
    this.#state.queue.forget(job);
    if (job.stream !== undefined) {
      job.dropStream();
      const seen = job.observed ?? this.#state.observedPublished();
      const isOpen = job.session.ownConnection?.closed === false;
      if (isOpen) this.#state.transactions.follow(job, seen, undefined);
    }
    this.end(job, reason);
  }

  /** Posts a failure as the last answer of a request; always returns false. */
  end(job: SessionJob, reason: RequestFailure): boolean {
    return this.finish(job, { kind: 'failed', failure: reason, results: job.results });
  }

  /** Posts the last answer of a request, by default its results; always returns false. */
  finish(job: SessionJob, end: RequestEnd = { kind: 'done', results: job.results }): boolean {
    const { session } = job;
    let last = end;
    if (session.ownConnection !== undefined) {
      if (session.id === 0) last = this.#state.transactions.leaveNothing(job, end);
      // A session may have taken a connection for a BEGIN or a setting that then failed. Give that connection back.
      else session.leaveUnneededConnection();
    }
    if (last.kind === 'failed') job.rows = [];
    this.#state.forget(job);
    if (job.stop !== 'closed') this.#state.post(job, last);
    if (session.inTransaction) this.#state.transactions.idle(session);
    return false;
  }
}
