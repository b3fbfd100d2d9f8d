import { must } from '../../../common/base/index.ts';
import type { LockHolder } from '../messages.ts';
import { Expiry } from '../statement/expiry.ts';
import type { MachineState } from './machine-state.ts';
import type { WriterJob } from './writer-session.ts';

const REPORT_MS = 1_000;

/** Tells the consensus thread who holds the write locks, and who waits. That thread knows their clients and SQL. */
export class LockHolders {
  readonly #state: MachineState;
  readonly #queueLength: (database: string) => number;
  readonly #nextReport: Expiry;

  constructor(state: MachineState, queueLength: (database: string) => number) {
    this.#queueLength = queueLength;
    this.#state = state;
    this.#nextReport = new Expiry(state.deadlines, () => this.#reportAll());
  }

  /** Answers the question `write-locks`. */
  list(id: number): void {
    const holders = [...this.#state.databases.keys()].flatMap((name) => this.#holderOf(name) ?? []);
    const waiting = this.#waiting().map(({ submit }) => submit.request);
    this.#state.port.post({ kind: 'write-locks', id, holders, waiting });
  }

  /** Starts the periodic reports, which go on for as long as any request waits. */
  watch(): void {
    if (this.#nextReport.deadline === Number.POSITIVE_INFINITY) this.#nextReport.set(REPORT_MS);
  }

  /** Takes the place of the timer while a long statement holds the thread. */
  poll(): void {
    this.watch();
    this.#nextReport.check(this.#state.clock.now());
  }

  /** Reports the queue in which a request waits. */
  report(job: WriterJob, givesUp: boolean): void {
    const { database, request } = job.submit;
    this.#state.port.post({
      kind: 'blocked',
      database,
      holder: this.#holderOf(database),
      grantedMs: this.#grantedMs(database),
      waiting: this.#queueLength(database),
      request,
      waitedMs: this.#state.clock.now() - waitStart(job),
      givesUp,
    });
  }

  #reportAll(): void {
    const oldest = new Map<string, WriterJob>();
    for (const job of this.#waiting()) {
      const other = oldest.get(job.submit.database);
      if (other === undefined || waitStart(job) < waitStart(other))
        oldest.set(job.submit.database, job);
    }
    for (const job of oldest.values()) this.report(job, false);
    if (oldest.size > 0) this.watch();
  }

  #grantedMs(database: string): number {
    const { clock, databases } = this.#state;
    return clock.now() - (databases.get(database)?.grantedAt ?? Number.NEGATIVE_INFINITY);
  }

  #waiting(): readonly WriterJob[] {
    return this.#state.jobs.values().filter(({ queuedAt }) => queuedAt !== undefined);
  }

  #holderOf(database: string): LockHolder | undefined {
    const { clock, databases, guard, sessions, jobs } = this.#state;
    const heldMs = this.#grantedMs(database);
    const { owner, isReplicating, publishedAt = 0 } = databases.get(database) ?? {};
    const isInUse = owner && sessions.get(owner.id)?.lent?.store.writeLock.isIdle !== true;
    // The time for which a transaction waits for earlier writes, such as a large commit, is not its fault.
    if (isInUse && !isReplicating) {
      // A script can open a transaction without a session.
      const job =
        owner.id === 0 ? jobs.values().find(({ session }) => session === owner) : undefined;
      const ownMs = Math.min(heldMs, clock.now() - publishedAt);
      return { database, session: owner.id, request: job?.submit.request ?? 0, heldMs: ownMs };
    }
    const active = guard.findActive(({ submit }) => submit.database === database);
    return (
      active && { database, session: active.session.id, request: active.submit.request, heldMs }
    );
  }
}

function waitStart({ waitsSince, queuedAt }: WriterJob): number {
  return waitsSince ?? must(queuedAt, 'the request does not wait');
}
