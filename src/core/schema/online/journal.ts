import type { InternalSql } from '../../engine/index.ts';
import type { BatchBudget } from './batch-budget.ts';

/** The transaction in which a step runs. */
export interface Batch {
  readonly sql: InternalSql;
  readonly budget: BatchBudget;
}

/** Work in short steps. Before each, it yields the number of pages that the step reads, and is given a batch for it. */
export type Steps<Result = void> = Generator<number, Result, Batch>;

/**
 * Stores the result of each step of a sorted fill, in that step's transaction. The next leader runs the same code from its
 * start, and is given these results instead of doing the steps. So which step comes next must depend on nothing else.
 */
export class Journal {
  readonly #table: string;
  /** Number of stored steps. Further rows of the table are from an earlier beginning. */
  length: number;
  #position = 0;

  constructor(table: string, length: number) {
    this.#table = table;
    this.length = length;
  }

  /** Returns the result of `work`, which reads about so many `pages`. If it is stored, only `skip` is called with it. */
  *step<T>(pages: number, work: (batch: Batch) => T, skip?: (result: T) => void): Steps<T> {
    const step = this.#position++;
    const batch = yield step < this.length ? 0 : pages;
    const stored = step < this.length ? this.#read(batch.sql, step) : undefined;
    if (stored !== undefined) {
      const result: T = JSON.parse(stored);
      skip?.(result);
      return result;
    }
    const result = work(batch);
    batch.sql.rows(`replace into ${this.#table} values (?1, ?2)`, step, JSON.stringify(result));
    this.length = step + 1;
    return result;
  }

  /** Returns undefined if a leader has freed the step. It is then done again, and so are all later ones. */
  #read(sql: InternalSql, step: number): string | undefined {
    return sql.texts(`select result from ${this.#table} where step = ?1`, step)[0]?.[0];
  }
}
