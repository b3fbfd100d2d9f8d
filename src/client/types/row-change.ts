import type { Value } from '../../common/base/public.ts';

/** Options of `Database.changes` for change data capture (CDC). */
export interface RowChangesOptions {
  /** Tables whose changed rows are reported. */
  readonly rows: readonly string[];
  /** Resume after the change with this `index`. With 0, all existing rows are reported first. Default: now. */
  readonly after?: number | undefined;
  /** Aborting this signal makes the iteration over the changes throw. */
  readonly signal?: AbortSignal | undefined;
}

/** One changed row. */
export interface RowChange {
  /** Pass this as `after` to continue after this change. 0 while existing rows are being reported. */
  readonly index: number;
  readonly table: string;
  /** Null for an inserted row. */
  readonly old: Readonly<Record<string, Value>> | null;
  /** Null for a deleted row. */
  readonly new: Readonly<Record<string, Value>> | null;
  /**
   * The columns that are missing from `old` or `new`: values larger than 1 MB, and generated values that SQLite could not
   * compute. Read the row from its table if you need them. Undefined if nothing is missing.
   */
  readonly omitted?: readonly string[] | undefined;
}
