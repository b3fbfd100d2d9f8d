import type { Clock } from '../../../common/base/index.ts';

/** About how fast written pages are encoded for the log. Writers wait for that too, after the batch has ended. */
const ENCODED_PAGES_PER_MS = 10;

/** A page that is only looked at counts as this share of one that is copied. It adds nothing to the log. */
export const LOOKED_AT_SHARE = 1 / 32;
/** A batch that mostly looks may take this long. Each new leader begins that work again, so it must fit into a term. */
const LOOKING_MS = 100;

/** A slow batch does not make the next one smaller than this, since most of the time of a small one is fixed. */
export const FIRST_ROWS = 64;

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
  #startedAt: number;
  #pages = 0;
  #leaves = 0;
  /** How many of those were only looked at. */
  #looks = 0;
  rows = 0;
  /** Number of rowid ranges that were copied. */
  ranges = 0;
  /** Number of leaves that were copied to their end, and of rows that were inserted into a shadow. */
  finishedLeaves = 0;
  insertedRows = 0;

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

  get #limitMs(): number {
    return 2 * this.#looks > this.#leaves ? Math.max(LOOKING_MS, this.#size.ms) : this.#size.ms;
  }

  /** Returns whether the batch may go on to a leaf with this many pages. The first one is always allowed. */
  spendPages(pages: number): boolean {
    const { ms, pages: most } = this.#size;
    // On a slow host, preparing the batch may have used up its time. Half of that is always left for the rows.
    if (this.#leaves === 0) this.#startedAt += Math.max(0, this.#elapsedMs - ms / 2);
    const fits =
      this.#leaves === 0 || (this.#pages + pages <= most && this.#elapsedMs < this.#limitMs);
    this.#pages += pages;
    if (fits) this.#leaves++;
    return fits;
  }

  /** Like `spendPages`, for work that only finds out what earlier batches have done. */
  spendLook(pages: number): boolean {
    const fits = this.spendPages(pages * LOOKED_AT_SHARE);
    if (fits) this.#looks++;
    return fits;
  }

  /** Returns whether any rows are left. */
  spendRows(rows: number): boolean {
    this.rows += rows;
    return this.rowsLeft > 0;
  }

  /** Returns the number of rows for the next batch, given the pages that this one has written. */
  nextRows(written: number): number {
    const { ms, rows } = this.#size;
    const pages = Math.min(this.#size.pages, ms * ENCODED_PAGES_PER_MS);
    // The time is checked between ranges, so rows need to be limited for it only if a single range takes too long.
    const isSlow = this.ranges === 1 && this.#elapsedMs > this.#limitMs;
    // The process may just have been stopped for a moment, so one slow batch only halves the next.
    const inTime = isSlow ? Math.max(FIRST_ROWS, Math.floor(rows / 2)) : Number.POSITIVE_INFINITY;
    const fitting = Math.min((this.rows * pages) / written, inTime);
    // A few rows say little, since each batch has some fixed cost.
    const isTelling = this.rowsLeft === 0 || written > pages;
    if (!isTelling) return Math.min(rows, inTime);
    return Math.max(1, Math.min(2 * rows, Math.floor(fitting)));
  }
}
