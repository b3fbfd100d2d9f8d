import {
  type Call,
  closedError,
  type DatabaseHandle,
  graceOf,
  type QueueWorker,
} from '../client/index.ts';
import { pause, type QuorateError } from '../common/base/index.ts';
import { report } from './attempt.ts';
import { CLAIM_MAX } from './claims.ts';
import type { DueJobs } from './due-jobs.ts';
import type { Isolation } from './isolation.ts';
import { Lease } from './lease.ts';
import type { WorkSettings } from './options.ts';
import type { Recovery } from './recovery.ts';
import { Runner } from './runner.ts';
import { detached, type Tables } from './tables.ts';

const GRACE_MS = 30_000;
/** How long a closing worker goes on storing outcomes after its grace period. */
const CLOSE_MS = 5_000;
/** A worker with a lease looks at its time limits this often. */
const TICK_MS = 100;
const ERROR_PAUSE_MS = 5_000;

/** What the workers of one database handle have in common. */
export interface SharedByWorkers {
  readonly database: DatabaseHandle;
  readonly tables: Tables;
  readonly dueJobs: DueJobs;
  readonly recovery: Recovery;
  readonly isolation: Isolation;
}

/** Waits for a queue's jobs, and takes a lease for as long as there are any. One loop makes all its decisions. */
export class Worker<T> implements QueueWorker {
  /** Resolves once the worker has closed. */
  readonly ended: Promise<void>;
  readonly #shared: SharedByWorkers;
  readonly #settings: WorkSettings<T>;
  /** Aborted when the worker has ended, or must end at once. */
  readonly #controller = new AbortController();
  #changed = Promise.withResolvers<void>();
  #current: { readonly lease: Lease; readonly runner: Runner<T> } | undefined;
  #mayHaveDueJobs = false;
  /** The lease's last claim when the worker last heard of due jobs. Only a later one can show that there are none. */
  #wokenAfterClaim = 0;
  #isWatching = false;
  #closing: QuorateError | undefined;
  #drained: PromiseWithResolvers<void> | undefined;

  constructor(shared: SharedByWorkers, settings: WorkSettings<T>) {
    this.#shared = shared;
    this.#settings = settings;
    this.ended = detached(() => this.#within((call) => this.#loop(call))).finally(() => {
      this.#controller.abort();
      this.#drained?.reject(closedError('worker'));
    });
  }

  get queue(): string {
    return this.#settings.queue;
  }

  /** Tells the worker that jobs may be due. */
  wake(): void {
    this.#mayHaveDueJobs = true;
    this.#wokenAfterClaim = this.#current?.lease.lastClaim ?? 0;
    this.#changed.resolve();
  }

  /** Runs `work` until the worker or its database ends, which is no error. */
  async #within(work: (call: Call) => Promise<void>): Promise<void> {
    const options = { signal: this.#controller.signal, timeoutMs: Number.POSITIVE_INFINITY };
    await this.#shared.database.within(options, work).catch((error) => this.#failed(error));
  }

  async #loop(call: Call): Promise<void> {
    let released: Promise<void> | undefined;
    while (this.#closing === undefined) {
      if (!this.#mayHaveDueJobs) {
        this.#watch();
        await this.#nextChange(call);
        continue;
      }
      const drained = this.#drained;
      const { lease, runner } = this.#newLease();
      try {
        const hadJobs = await this.#work(lease, runner, call);
        if (this.#drained === undefined) continue;
        // Handlers may have added jobs, which only another claim would find.
        if (hadJobs || drained === undefined || this.#closing !== undefined) this.wake();
        else this.#endDrain()?.resolve();
      } finally {
        this.#current = undefined;
        this.#wokenAfterClaim = 0;
        runner.abandon('all', closedError('worker'));
        released = lease.release();
      }
    }
    await released;
  }

  #newLease(): { readonly lease: Lease; readonly runner: Runner<T> } {
    const lease = new Lease({
      ...this.#shared,
      queue: this.queue,
      signal: this.#controller.signal,
      answered: (jobs, isEmpty, claim) => {
        runner.add(jobs);
        if (isEmpty && claim > this.#wokenAfterClaim) this.#mayHaveDueJobs = false;
        this.#changed.resolve();
      },
      lost: (reason) => runner.abandon('all', reason),
      failed: (error) => this.#failed(error),
    });
    const runner = new Runner(this.#shared, this.#settings, lease, () => this.#changed.resolve());
    this.#current = { lease, runner };
    return this.#current;
  }

  /** Claims and runs jobs until none is due or held. Returns whether there were any. */
  async #work(lease: Lease, runner: Runner<T>, call: Call): Promise<boolean> {
    let hadJobs = false;
    for (;;) {
      hadJobs ||= lease.hasJobs;
      if (this.#closing !== undefined) runner.abandon('unstarted', this.#closing);
      runner.start();
      if (!this.#mayHaveDueJobs) this.#watch();
      const claims = this.#mayHaveDueJobs && this.#closing === undefined && !lease.isLost;
      const count = (): number =>
        claims ? Math.max(0, Math.min(runner.wanted - lease.requested, CLAIM_MAX)) : 0;
      while (lease.send(count()));
      if (!claims && lease.isIdle) return hadJobs;
      await this.#nextChange(call, TICK_MS);
    }
  }

  async #nextChange(call: Call, limitMs?: number): Promise<void> {
    const { promise } = this.#changed;
    await (limitMs === undefined ? call.race(promise) : call.sleep(limitMs, promise));
    // The jobs that end in this turn of the event loop share a write.
    await pause(call.clock, 0);
    this.#changed = Promise.withResolvers();
  }

  /** Wakes the worker once a job is due. */
  #watch(): void {
    if (this.#isWatching || this.#closing !== undefined) return;
    this.#isWatching = true;
    void this.#within(async (call) => {
      try {
        await this.#shared.dueJobs.untilDue(this.queue, call);
        this.wake();
      } catch (error) {
        this.#failed(error);
        await call.sleep(ERROR_PAUSE_MS);
      }
      this.#isWatching = false;
      this.#changed.resolve();
    });
  }

  #failed(error: unknown): void {
    const { database } = this.#shared;
    if (this.#controller.signal.aborted || database.isClosing) return;
    const drained = this.#endDrain();
    if (drained === undefined) report(database, this.#settings, error);
    else drained.reject(error);
  }

  #endDrain(): PromiseWithResolvers<void> | undefined {
    const drained = this.#drained;
    this.#drained = undefined;
    return drained;
  }

  async drain(): Promise<void> {
    const { tables, recovery } = this.#shared;
    // A copy of a database may have jobs that were running in the original.
    await tables.use(() => recovery.check());
    if (this.#closing !== undefined) throw this.#closing;
    this.#drained ??= Promise.withResolvers();
    this.wake();
    await this.#drained.promise;
  }

  async close(options?: Parameters<QueueWorker['close']>[0]): Promise<void> {
    const graceMs = graceOf(options, GRACE_MS);
    const { clock } = this.#shared.database.context;
    const reason = closedError('worker');
    this.#closing = reason;
    this.#current?.runner.abandon('unstarted', reason);
    this.#changed.resolve();
    // Each call has timers of its own, so the shortest grace period counts.
    let timer = Number.isFinite(graceMs)
      ? clock.after(graceMs, () => {
          this.#current?.runner.abandon('all', reason);
          timer = clock.after(CLOSE_MS, () => this.#controller.abort());
        })
      : undefined;
    await this.ended;
    timer?.cancel();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
