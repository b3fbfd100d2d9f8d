import { isInternalDatabase, PAGE_SIZE_BYTES, sizeText } from '../../../common/base/index.ts';
import type { SizeChange } from '../../engine/index.ts';
import type { PageUsage } from '../../pages/index.ts';
import type { DataLimit, UsageReport } from '../messages.ts';

export const NO_DATA_LIMIT: DataLimit = { dataPages: Number.POSITIVE_INFINITY, workingPages: 0 };
/** With less space than this, all transactions run on the SQL thread, which alone knows the exact rules. */
const LENT_PAGES_MIN = 256;
/** Estimate of the pages that deleting one row changes, in its table and a few indexes. */
const PAGES_PER_ROW = 8;
const FULL = "the cluster's disks are too full";

/** The request whose SQL is running. */
interface Writer {
  readonly session: { readonly mayUseReserve: boolean };
  readonly submit: { readonly database: string };
}

/** Refuses transactions that would take the disk space which the next snapshot needs (N10). */
export class SpaceLimit {
  readonly #usage: PageUsage;
  readonly #onFull: () => void;
  #limit = NO_DATA_LIMIT;
  /** A request keeps the limit with which it began, since its own temporary files make the disk look fuller. */
  readonly #earlier = new WeakMap<Writer, DataLimit>();

  /** `onFull` is called when a transaction is refused because it adds data. */
  constructor(usage: PageUsage, onFull: () => void) {
    this.#usage = usage;
    this.#onFull = onFull;
  }

  set(limit: DataLimit, active: readonly Writer[]): void {
    for (const writer of active) {
      if (!this.#earlier.has(writer)) this.#earlier.set(writer, this.#limit);
    }
    this.#limit = limit;
  }

  /** Number of pages by which all databases together may grow. */
  get pagesLeft(): number {
    return Math.max(0, this.#limit.dataPages - this.#usage.dataPages);
  }

  get allowsLending(): boolean {
    return this.pagesLeft >= LENT_PAGES_MIN;
  }

  /** Pages that a transaction on another thread may add. Each of the databases may have such a transaction. */
  lentPages(databases: number): number {
    return Math.floor(this.pagesLeft / databases);
  }

  /** Returns why a transaction does not fit; undefined = it does. */
  refusal({ added, reused, written }: SizeChange, writer?: Writer): string | undefined {
    const limit = (writer && this.#earlier.get(writer)) ?? this.#limit;
    const left = limit.dataPages - this.#usage.dataPages;
    // A deletion may need a few new pages, for a full-text index or change data capture. So may an update, since
    // SQLite writes a long value before it frees the old one. Backups and tokens must not stop either.
    const mayUseReserve =
      added + reused <= 0 ||
      (writer !== undefined &&
        (writer.session.mayUseReserve || isInternalDatabase(writer.submit.database)));
    const isFull = mayUseReserve
      ? added > Math.max(0, left + limit.workingPages / 16)
      : added > Math.max(0, left) || (reused > 0 && isOverdrawn(limit, this.#usage));
    if (isFull) {
      this.#onFull();
      return `${FULL} for this write: they can hold ${textOf(limit.dataPages)} of data, and the databases have ${textOf(this.#usage.dataPages)}. Delete some data and run VACUUM, or enlarge the disks`;
    }
    // Each page of data counts three times. The log has to hold the transaction until a snapshot has replaced it.
    // One that shrinks the data may take all of the working space, since it is the remedy.
    const working = limit.workingPages / 2 + Math.min(Math.max(0, -added), limit.workingPages / 2);
    const writable = Math.max(3 * left - added + working, limit.workingPages / 4);
    if (written <= writable) return undefined;
    const rows = Math.ceil(writable / PAGES_PER_ROW);
    return (
      `${FULL} for a transaction that changes ${textOf(written)}: there is space for ${textOf(writable)}. ` +
      'Enlarge the disks, or change or delete rows in smaller steps, each in its own transaction. For example, repeat ' +
      `"DELETE FROM t WHERE rowid IN (SELECT rowid FROM t WHERE … LIMIT ${rows})" until it deletes nothing, ` +
      'and halve the LIMIT if that is refused too. VACUUM writes all remaining rows again, so delete more data before it'
    );
  }
}

/**
 * Whether the data is so far above the limit that even its free pages must stay unused. The limit falls when other
 * files fill the disks, or when new rows compress worse than the deleted ones did.
 */
function isOverdrawn(limit: DataLimit, usage: Readonly<PageUsage>): boolean {
  return usage.dataPages > limit.dataPages + limit.workingPages / 6;
}

/** Pages that any one database has for new rows: those by which the data may grow, and its own free ones. */
export function availablePages(limit: DataLimit, usage: UsageReport): number {
  if (isOverdrawn(limit, usage)) return 0;
  return Math.max(0, limit.dataPages - usage.dataPages) + usage.fewestFreePages;
}

function textOf(pages: number): string {
  return sizeText(pages * PAGE_SIZE_BYTES);
}
