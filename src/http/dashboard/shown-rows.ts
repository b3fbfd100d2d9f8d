import type { RowsHandler } from '../../client/index.ts';
import type { Value } from '../../common/base/index.ts';
import type { Cell } from '../../dashboard/public.ts';
import { cellOf, sizeOf } from './cells.ts';

/** Maximum number of rows shown. A person reads no more, and a query can use LIMIT and OFFSET. */
const ROWS_MAX = 1_000;
/** A write has no next page: running it again would change the data again. */
const WRITE_HAS_RUN = 'The whole statement has run, so do not repeat it to see the others';

/** Collects as many rows of a statement as the page shows. */
export class ShownRows {
  readonly #sizeMax: number;
  readonly #isRead: boolean;
  readonly #enough = new AbortController();
  /** Aborted when no further row will be shown. */
  readonly enough: AbortSignal = this.#enough.signal;
  columns: readonly string[] = [];
  shown: Cell[][] = [];
  /** Why further rows are left out. */
  cut: string | undefined;
  #attempts = 0;
  size = 0;

  constructor(sizeMax: number, isRead: boolean) {
    this.#sizeMax = sizeMax;
    this.#isRead = isRead;
  }

  handler(): RowsHandler {
    const attempt = ++this.#attempts;
    this.shown = [];
    this.size = 0;
    return (_statement, columns, rows, taken) => {
      // If the statement was retried, ignore rows that still arrive from an earlier attempt.
      if (attempt === this.#attempts) {
        this.columns = columns;
        for (const row of rows) this.#add(row);
      }
      taken();
    };
  }

  #add(row: readonly Value[]): void {
    if (this.cut !== undefined) return;
    const cells = row.map(cellOf);
    const size = cells.reduce((sum: number, cell) => sum + sizeOf(cell), 2);
    if (this.shown.length >= ROWS_MAX) {
      this.#cutOff(`only the first ${ROWS_MAX} rows are shown`);
    } else if (this.size + size > this.#sizeMax) {
      this.#cutOff(
        `only the first ${this.shown.length} rows fit into the size limit of a response`,
      );
    } else {
      this.shown.push(cells);
      this.size += size;
    }
  }

  #cutOff(reason: string): void {
    this.cut = `${reason}. ${this.#isRead ? 'Use LIMIT and OFFSET to see others' : WRITE_HAS_RUN}`;
    this.#enough.abort();
  }
}
