import type { DatabaseHandle } from '../client/index.ts';
import type { Clock, QuorateError } from '../common/base/index.ts';
import { Attempt } from './attempt.ts';
import { type ClaimedJob, markStatement } from './claims.ts';
import type { Isolation } from './isolation.ts';
import type { Lease } from './lease.ts';
import type { WorkSettings } from './options.ts';

/** A worker takes as many jobs in advance as it will start within this time, which covers the round trip of a claim. */
const PREFETCH_MS = 10;
const PREFETCH_MAX = 200;
/** A job that has not started this long after its claim is handed back, since another worker may be idle. */
const UNSTARTED_MS = 250;

/** Runs the jobs of one lease, `concurrency` at a time, and says how many more to claim. */
export class Runner<T> {
  readonly #database: DatabaseHandle;
  readonly #clock: Clock;
  readonly #settings: WorkSettings<T>;
  readonly #isolation: Isolation;
  readonly #lease: Lease;
  readonly #onEnd: () => void;
  readonly #unstarted: { readonly job: ClaimedJob; readonly claimedAt: number }[] = [];
  readonly #attempts = new Set<Attempt<T>>();
  /** How long the handler has recently taken. It rises at once, and falls slowly. */
  #handlerMs: number | undefined;

  constructor(
    shared: { readonly database: DatabaseHandle; readonly isolation: Isolation },
    settings: WorkSettings<T>,
    lease: Lease,
    onEnd: () => void,
  ) {
    this.#database = shared.database;
    this.#clock = shared.database.context.clock;
    this.#isolation = shared.isolation;
    this.#settings = settings;
    this.#lease = lease;
    this.#onEnd = onEnd;
  }

  /** The number of further jobs that it can use. */
  get wanted(): number {
    if (this.#isolation.isActive) return 0;
    const { concurrency } = this.#settings;
    const soon = (concurrency * PREFETCH_MS) / (this.#handlerMs ?? Number.POSITIVE_INFINITY);
    const capacity = concurrency + Math.min(Math.floor(soon), PREFETCH_MAX);
    return Math.max(0, capacity - this.#attempts.size - this.#unstarted.length);
  }

  add(jobs: readonly ClaimedJob[]): void {
    const claimedAt = this.#clock.now();
    for (const job of jobs) this.#unstarted.push({ job, claimedAt });
  }

  /** Starts as many jobs as it may, and hands back those that have waited for too long. */
  start(): void {
    while (this.#unstarted.length > 0) {
      const [{ job, claimedAt }] = this.#unstarted;
      if (this.#clock.now() - claimedAt > UNSTARTED_MS) {
        this.#handlerMs = undefined;
        this.#lease.drop(job);
        this.#unstarted.shift();
        continue;
      }
      if (this.#attempts.size >= this.#settings.concurrency || this.#isolation.isActive) return;
      this.#unstarted.shift();
      this.#begin(new Attempt(this.#database, this.#settings, job));
    }
  }

  /** Gives up the jobs that have not started, or all of them. */
  abandon(which: 'unstarted' | 'all', reason: QuorateError): void {
    for (const { job } of this.#unstarted.splice(0)) this.#lease.drop(job);
    for (const each of this.#attempts)
      if (which === 'all' || each.state === 'new') each.abandon(reason);
  }

  /** One crash is usually no job's fault, so a job runs alone only after two, or for its last attempt (BLAME). */
  #begin(attempt: Attempt<T>): void {
    const { claimed } = attempt;
    const isLast = claimed.attempt >= this.#settings.attempts;
    this.#attempts.add(attempt);
    if (claimed.crashes < (isLast ? 1 : 2)) {
      void this.#isolation.runWithOthers(() => this.#run(attempt));
      return;
    }
    const isWanted = (): boolean => attempt.state === 'new';
    const alone = this.#isolation.runAlone(isWanted, async () => {
      if (isLast && isWanted()) await this.#markAsLast(attempt);
      await this.#run(attempt);
      // Otherwise the next job could kill the process while this one still counts as running.
      await attempt.stored.promise;
    });
    void alone.then(this.#onEnd);
  }

  async #markAsLast(attempt: Attempt<T>): Promise<void> {
    await this.#database
      .execute(markStatement(attempt.claimed, 'last'))
      .catch((error: QuorateError) => attempt.abandon(error));
  }

  async #run(attempt: Attempt<T>): Promise<void> {
    const { claimed: job, stored } = attempt;
    const startedAt = this.#clock.now();
    const outcome = await attempt.run();
    const ms = this.#clock.now() - startedAt;
    this.#handlerMs = Math.max(ms, 0.9 * (this.#handlerMs ?? ms) + 0.1 * ms);
    this.#attempts.delete(attempt);
    if (outcome === 'abandoned') {
      this.#lease.drop(job);
      stored.resolve(false);
    } else {
      const failure = outcome === 'completed' ? undefined : outcome;
      this.#lease.end({ job, failure, stored: stored.resolve });
    }
    this.start();
    this.#onEnd();
  }
}
