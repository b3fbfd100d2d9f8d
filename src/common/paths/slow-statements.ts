import { BoundedCache } from '../base/index.ts';

/** Maximum number of SQL texts that are remembered as slow. */
const STATEMENTS_MAX = 256;
/** A slow execution adds this to its statement's score. Each attempt takes 1 off, whatever its result. */
const PENALTY = 2;
/** At this score, 64 executions are skipped. */
const SCORE_MAX = PENALTY + 6;

interface SlowStatement {
  score: number;
  /** How many more executions are sent straight to another thread. */
  skipsLeft: number;
}

/**
 * Remembers queries that took too long on the calling thread, so that their next executions go to another thread: one
 * after the first time, then 2, 4, and up to 64. Each success halves that number again, since a query may be slow only
 * for a few parameters, or because of a garbage collection.
 */
export class SlowStatements {
  readonly #statements = new BoundedCache<string, SlowStatement>(STATEMENTS_MAX);

  /** Records that the query with this SQL text took too long to run on the calling thread. */
  add(sql: string): void {
    const score = Math.min(SCORE_MAX, (this.#statements.get(sql)?.score ?? 0) + PENALTY);
    this.#statements.set(sql, { score, skipsLeft: 2 ** (score - PENALTY) });
  }

  /** Whether this execution of the query should run on another thread. If not, it counts as an attempt. */
  skip(sql: string): boolean {
    const slow = this.#statements.get(sql);
    if (slow === undefined) return false;
    if (slow.skipsLeft > 0) {
      slow.skipsLeft--;
      return true;
    }
    if (--slow.score === 0) this.#statements.delete(sql);
    return false;
  }
}
