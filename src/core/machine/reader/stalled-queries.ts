import type { Clock } from '../../../common/base/index.ts';
import type { ReaderJob } from './reader-session.ts';

/**
 * Queries whose client has stopped reading rows. Each holds a connection, with its memory and temporary files. It gives
 * them up once it has stalled for the idle limit, but only if another query needs them (S2).
 */
export class StalledQueries {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #idleMs: number;
  /** When each query must give way, the earliest first. */
  readonly #dueAt = new Map<ReaderJob, number>();

  constructor(clock: Pick<Clock, 'now'>, idleMs: number) {
    this.#clock = clock;
    this.#idleMs = idleMs;
  }

  add(job: ReaderJob): void {
    this.#dueAt.set(job, this.#clock.now() + this.#idleMs);
  }

  delete(job: ReaderJob): void {
    this.#dueAt.delete(job);
  }

  /** Yields each query with the time that it has left. Those in a transaction are ended by its own idle timer. */
  *oldestFirst(): Generator<readonly [job: ReaderJob, leftMs: number]> {
    for (const [job, dueAt] of this.#dueAt) {
      if (!job.session.inTransaction) yield [job, dueAt - this.#clock.now()];
    }
  }

  /** Returns the queries that must give way to one that has just failed for lack of memory or temporary files. */
  inTheWayOf({ session }: ReaderJob): readonly ReaderJob[] {
    const lacking = session.pooled?.connection.allowance?.lacks;
    if (lacking === undefined) return [];
    return [...this.oldestFirst()]
      .filter(
        ([job, leftMs]) => leftMs <= 0 && job.session.pooled?.connection.allowance?.holds(lacking),
      )
      .map(([job]) => job);
  }
}
