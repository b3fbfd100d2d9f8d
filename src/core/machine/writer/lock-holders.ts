import type { LockHolder } from '../messages.ts';
import { Expiry } from '../statement/expiry.ts';
import type { MachineState } from './machine-state.ts';
import type { WriterJob } from './writer-session.ts';

const REPORT_MS = 1_000;

/** Tells the consensus thread who holds the write locks, and who waits. That thread knows their clients and SQL. */
export class LockHolders {
  readonly #state: MachineState;
  readonly #nextReport: Expiry;

  constructor(state: MachineState) {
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

  report(database: string): void {
    const holder = this.#holderOf(database);
    if (holder !== undefined) this.#state.port.post({ kind: 'blocked', holder });
  }

  #reportAll(): void {
    const databases = new Set(this.#waiting().map(({ submit }) => submit.database));
    for (const database of databases) this.report(database);
    if (databases.size > 0) this.watch();
  }

  #waiting(): readonly WriterJob[] {
    return this.#state.jobs.values().filter(({ queuedAt }) => queuedAt !== undefined);
  }

  #holderOf(database: string): LockHolder | undefined {
    const { databases, guard, sessions, jobs } = this.#state;
    const owner = databases.get(database)?.owner;
    if (owner !== undefined && sessions.get(owner.id)?.lent?.store.writeLock.isIdle !== true) {
      // A script can open a transaction without a session.
      const job =
        owner.id === 0 ? jobs.values().find(({ session }) => session === owner) : undefined;
      return { database, session: owner.id, request: job?.submit.request ?? 0 };
    }
    const active = guard.findActive(({ submit }) => submit.database === database);
    return active && { database, session: active.session.id, request: active.submit.request };
  }
}
