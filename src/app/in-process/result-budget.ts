import type { LocalQuery, LocalResult } from '../../client/index.ts';
import { isBytes, THRESHOLDS, type Value } from '../../common/base/index.ts';
import type { Statement } from '../../core/engine/index.ts';
import { type Budget, SHORT_BUDGET } from '../../core/machine/index.ts';
import { takeValues } from './take-values.ts';

/** SQLite needs one operation for each value, and about this many to find, test and return a row. */
const ROW_OPERATIONS = 4;
/** Rows beyond either limit earn nothing. A result of this size takes one or two milliseconds. */
const ROWS_MAX = 2_000;
const BYTES_MAX = 128 * 1024;
const VALUE_BYTES = 8;

/**
 * The budget of a short read on the application's thread, which grows with each row that the query returns. Reading a
 * row from SQLite costs this thread about as much as receiving it from a reader would. Work that yields no rows, such
 * as a sort or an aggregate, still has only the budget of every short read.
 */
export class ResultBudget implements Budget {
  readonly pages = SHORT_BUDGET.pages;
  /** Set when a query has earned more than `SHORT_BUDGET`. Only the owner clears it. */
  wasExtended = false;
  #earnedOperations = 0;
  #rows = 0;
  #bytes = 0;

  get progress(): number {
    return (
      SHORT_BUDGET.progress +
      Math.floor(this.#earnedOperations / THRESHOLDS.progressOperations.value)
    );
  }

  /** Like `takeValues`, but the rows extend this budget until the query ends. */
  takeValues(statement: Statement, query: LocalQuery): LocalResult {
    try {
      return takeValues(statement, query, this.#earn);
    } finally {
      this.wasExtended ||= this.#earnedOperations >= THRESHOLDS.progressOperations.value;
      this.#earnedOperations = 0;
      this.#rows = 0;
      this.#bytes = 0;
    }
  }

  readonly #earn = (row: readonly Value[]): void => {
    for (const value of row)
      this.#bytes += VALUE_BYTES + (typeof value === 'string' || isBytes(value) ? value.length : 0);
    if (++this.#rows <= ROWS_MAX && this.#bytes <= BYTES_MAX)
      this.#earnedOperations += row.length + ROW_OPERATIONS;
  };
}
