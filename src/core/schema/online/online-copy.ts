import type { Clock } from '../../../common/base/index.ts';
import type { ComparisonQuery, ComparisonResult } from '../../../common/migration-rules/index.ts';
import type { InternalSql } from '../../engine/index.ts';
import { BatchBudget, type BatchSize } from './batch-budget.ts';
import { Comparison } from './comparison.ts';
import type { Shadow } from './shadow.ts';
import type { SortedFill } from './sorted-fill.ts';
import { TableCopy } from './table-copy.ts';
import { ALL_ROWS } from './table-tree.ts';

const FIRST_ROWS = 64;
/** Another instance takes the copying over if the one that does it has not asked for this long. */
const TAKEOVER_MS = 1_000;
/** More than the rows or steps of any phase. */
const PHASE_SIZE = 2 ** 40;

export interface CopyStep {
  /** The instance that asks for the batch. */
  readonly by: string;
  readonly clock: Pick<Clock, 'now'>;
  /** The usual size of a batch, and the time and pages that none may aim beyond. */
  readonly size: Omit<BatchSize, 'rows'>;
  readonly limitMs: number;
  readonly limitPages: number;
  readonly compared: ComparisonResult | undefined;
}

export interface CopyProgress {
  /** Number of rows that are copied. */
  readonly done: number;
  /** Grows through all phases, whereas `done` stands still in some, and begins again in others. */
  readonly reached: number;
  /** True once all was copied and compared. Later writes may still be missing. */
  readonly isReady: boolean;
  /** True if the shadows are ready and lack nothing now. */
  readonly maySwitch: boolean;
  readonly compare?: ComparisonQuery | undefined;
  /** True if nothing was done, since another instance is copying. Writers would otherwise wait for a batch of each. */
  readonly isElsewhere?: boolean;
}

/** The copying of one migration's tables. It is in the leader's memory, and holds for one version of the schema. */
export class OnlineCopy {
  readonly shadows: readonly Shadow[];
  readonly #tables: readonly TableCopy[];
  readonly #comparison: Comparison;
  readonly #fill: SortedFill | undefined;
  /** The table and rowid at which the next batch begins. Going round keeps busy rows from starving the others. */
  #table = 0;
  #from = ALL_ROWS.low;
  #rows = FIRST_ROWS;
  /** Batches are this many times their usual size. */
  #scale = 1;
  /** Number of batches in the present pass over all tables, and in the one before it. */
  #batches = 0;
  #earlierBatches = Number.POSITIVE_INFINITY;
  #last = { by: '', at: Number.NEGATIVE_INFINITY, done: 0 };

  /** With a `fill`, only that is done. It ends with a change of the schema, after which another object goes on. */
  constructor(shadows: readonly Shadow[], fill: SortedFill | undefined, id: string) {
    this.shadows = shadows;
    this.#fill = fill;
    this.#tables = (fill ? [fill.staging] : shadows).map((shadow) => new TableCopy(shadow));
    this.#comparison = new Comparison(shadows, id);
  }

  noteWritten(pages: readonly number[]): void {
    for (const table of this.#tables) table.pages.noteWritten(pages);
    this.#fill?.noteWritten(pages);
  }

  /** Does one batch, in an open write transaction. If that does not commit, this object must not be used again. */
  step(
    sql: InternalSql,
    { by, clock, size, limitMs, limitPages, compared }: CopyStep,
  ): CopyProgress {
    // A query may take so long that another instance has taken over meanwhile.
    this.#comparison.take(compared);
    const last = this.#last;
    if (last.by !== by && clock.now() < last.at + TAKEOVER_MS && !this.#comparison.hasPassed)
      return {
        done: last.done,
        reached: this.#reached(),
        isReady: false,
        maySwitch: false,
        isElsewhere: true,
      };
    this.#scale = Math.max(1, Math.min(this.#scale, limitMs / size.ms));
    const pages = Math.min(size.pages * this.#scale, limitPages);
    // At worst, each row is on another page of the shadow and of each of its indexes.
    const trees = 1 + Math.max(...this.shadows.map(({ plan }) => plan.built.length));
    const rows = Math.min(this.#rows, Math.ceil(limitPages / trees));
    const budget = new BatchBudget({ ms: size.ms * this.#scale, pages, rows }, clock);
    const fill = this.#fill;
    const hasCaughtUp = fill?.hasBegun || this.#copy(sql, budget);
    if (hasCaughtUp) fill?.advance(sql, budget);
    if (budget.rows > 0) this.#rows = budget.nextRows(sql.connection.flush());
    const compare = hasCaughtUp && !fill ? this.#comparison.advance(sql) : undefined;
    const isReady = this.#comparison.hasPassed;
    const done = this.#tables.reduce((sum, table) => sum + table.pages.rows, 0);
    this.#last = { by, at: clock.now(), done };
    return { done, reached: this.#reached(), isReady, maySwitch: isReady && hasCaughtUp, compare };
  }

  /** Each sorted fill has two phases, staging and filling. Copying and comparing follow. */
  #reached(): number {
    const fill = this.#fill;
    const first = 2 * (fill ? this.shadows.indexOf(fill.shadow) : this.shadows.length);
    const work = fill ? fill.work : this.#comparison.passed;
    return work > 0 ? (first + 1) * PHASE_SIZE + work : first * PHASE_SIZE + this.#last.done;
  }

  /** Returns true if the batch has been all the way round. */
  #copy(sql: InternalSql, budget: BatchBudget): boolean {
    const tables = this.#tables;
    let hasEndedPass = false;
    for (let left = tables.length; left >= 0; left--) {
      const stoppedAt = tables[this.#table].copy(sql, this.#from, budget);
      this.#from = stoppedAt ?? ALL_ROWS.low;
      if (stoppedAt !== undefined) {
        this.#batches++;
        if (hasEndedPass) this.#endPass();
        return false;
      }
      this.#table = (this.#table + 1) % tables.length;
      hasEndedPass ||= this.#table === 0;
    }
    this.#batches = 0;
    this.#earlierBatches = Number.POSITIVE_INFINITY;
    return true;
  }

  /** If a pass was no shorter than the one before it, writers are faster than the copy, and must wait more. */
  #endPass(): void {
    if (this.#batches >= this.#earlierBatches) this.#scale *= 2;
    this.#earlierBatches = this.#batches;
    this.#batches = 0;
  }
}
