import { QuorateError, THRESHOLDS } from '../../../common/base/index.ts';
import type { Connection } from '../../engine/index.ts';
import { ForkStore, type PageMemory, type Pin } from '../../pages/index.ts';
import type { RequestLoop } from '../statement/request-loop.ts';
import { type Analysis, type AnalysisSteps, analyze } from '../statistics/analysis.ts';
import { statisticsSql } from '../statistics/store.ts';
import type { ReadableStore, ReaderDirectory } from '../store-directory.ts';
import type { ReaderJob, ReaderSession } from './reader-session.ts';

/** An index is read once, from one end to the other. */
const CACHE_PAGES = 64;

interface Running {
  readonly store: ReadableStore;
  readonly pin: Pin;
  readonly connection: Connection;
  readonly steps: AnalysisSteps;
  readonly startedAt: number;
}

/** Analyzes a database on a reader, on a private copy of its newest version. Other requests may run between the steps. */
export class AnalysisExecutor {
  readonly #reader: RequestLoop<ReaderSession>;
  readonly #directory: ReaderDirectory;
  readonly #running = new Map<ReaderJob, Running>();

  constructor(reader: RequestLoop<ReaderSession>, directory: ReaderDirectory) {
    this.#reader = reader;
    this.#directory = directory;
  }

  get isRunning(): boolean {
    return this.#running.size > 0;
  }

  /** Reads one index, and returns the analysis if that was the last step. Throws SQLite's errors, and SNAPSHOT_TOO_OLD. */
  step(job: ReaderJob): Analysis | undefined {
    const { guard, clock } = this.#reader;
    const store = this.#directory.find(job.submit.database);
    if (store === undefined) return { kind: 'up to date' };
    const { connection, steps, startedAt } =
      this.#running.get(job) ?? guard.run(job, () => this.#begin(job, store));
    if (connection.closed)
      throw new QuorateError(
        'TX_ABORTED',
        'another statement has overflowed the stack or met a defect',
      );
    const mustStop = THRESHOLDS.analysisMs.isReachedBy(clock.now() - startedAt);
    const next = guard.run(job, () => steps.next(mustStop));
    return next.done === true ? next.value : undefined;
  }

  #begin(job: ReaderJob, store: ReadableStore): Running {
    const { engine, guard, clock } = this.#reader;
    job.isSureToFinish = true;
    const fork = new ForkStore(withoutCache(store.memory));
    // A commit to the fork is no change of the database, so the guard must not hear of it.
    const hooks = { ...guard.hooks, committed: () => undefined };
    const pin = store.pinPublished();
    try {
      fork.begin(pin.version, pin);
      const connection = engine.open(fork, { cachePages: CACHE_PAGES, hooks });
      const steps = analyze(statisticsSql(connection));
      const running = { store, pin, connection, steps, startedAt: clock.now() };
      this.#running.set(job, running);
      return running;
    } catch (error) {
      store.release(pin);
      throw error;
    }
  }

  /** Ends a request's analysis, if it has one. */
  end(job: ReaderJob): void {
    const running = this.#running.get(job);
    if (running === undefined) return;
    this.#running.delete(job);
    running.connection.close();
    running.store.release(running.pin);
  }

  close(): void {
    for (const job of [...this.#running.keys()]) this.end(job);
  }
}

/** Reads pages from the page file without pushing those that queries need out of the cache. */
function withoutCache(memory: PageMemory): PageMemory {
  return {
    find: (root, pageNumber) => memory.find(root, pageNumber),
    page: (entry) => memory.page(entry),
    copy: (entry, target, offset) => memory.copy(entry, target, offset, true),
    pageIn: (root, pageNumber) => memory.pageIn(root, pageNumber),
  };
}
