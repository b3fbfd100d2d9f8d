import type { Clock } from '../../../common/base/index.ts';

/** How much one transaction may do. */
export interface BatchSize {
  readonly ms: number;
  /** Pages of the table to read, and pages to write. */
  readonly pages: number;
  /** Rows to write. The pages that they take are known only afterwards. */
  readonly rows: number;
}

/** Counts the work of one batch. */
export class BatchBudget {
  readonly #size: BatchSize;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #startedAt: number;
  #pages = 0;
  rows = 0;

  constructor(size: BatchSize, clock: Pick<Clock, 'now'>) {
    this.#size = size;
    this.#clock = clock;
    this.#startedAt = clock.now();
  }

  get rowsLeft(): number {
    return this.#size.rows - this.rows;
  }

  get #elapsedMs(): number {
    return this.#clock.now() - this.#startedAt;
  }

  /** Returns whether the batch may go on to a leaf with this many pages. The first one is always allowed. */
  spendPages(pages: number): boolean {
    const { ms, pages: most } = this.#size;
    const fits = this.#pages === 0 || (this.#pages + pages <= most && this.#elapsedMs < ms);
    this.#pages += pages;
    return fits;
  }

  /** Returns whether any rows are left. */
  spendRows(rows: number): boolean {
    this.rows += rows;
    return this.rowsLeft > 0;
  }

  /** Returns the number of rows for the next batch, given the pages that this one has written. */
  nextRows(written: number): number {
    const { ms, pages, rows } = this.#size;
    const fitting = this.rows * Math.min(pages / written, ms / Math.max(1, this.#elapsedMs));
    // A few rows say little, since each batch has some fixed cost.
    const isTelling = this.rowsLeft === 0 || written > pages || this.#elapsedMs > ms;
    return isTelling ? Math.max(1, Math.min(2 * rows, Math.floor(fitting))) : rows;
  }
}
