import type { Clock } from '../../../common/base/index.ts';
import type {
  ComparisonQuery,
  ComparisonResult,
  MigrationProgress,
  MigrationStage,
} from '../../../common/migration-rules/index.ts';
import type { InternalSql } from '../../engine/index.ts';
import type { GivenUp } from '../migration/given-up.ts';
import { outrun, type Pace, RAISE_STALL_MS, type Race } from '../migration/pace.ts';
import type { CopyPosition } from '../migration/setbacks.ts';
import { BatchBudget, type BatchSize, FIRST_ROWS } from './batch-budget.ts';
import { Comparison } from './comparison.ts';
import type { Shadow } from './shadow.ts';
import type { SortedFill } from './sorted-fill.ts';
import { type Backlog, TableCopy } from './table-copy.ts';
import { ALL_ROWS } from './table-tree.ts';

/** Another instance takes the copying over if the one that does it has not asked for this long. */
const TAKEOVER_MS = 1_000;
/** More than the rows or steps of any phase. */
const PHASE_SIZE = 2 ** 40;

export interface CopyStep {
  readonly name: string;
  /** The instance that asks for the batch. */
  readonly by: string;
  readonly clock: Pick<Clock, 'now'>;
  /** The usual size of a batch, and the pages that none may aim beyond. */
  readonly size: Omit<BatchSize, 'rows'>;
  readonly limitPages: number;
  readonly stallMs: number;
  readonly pace: Pace;
  /** The number of copied rows that was last recorded, also by another leader. */
  readonly done: number;
  readonly compared: ComparisonResult | undefined;
}

export interface CopyProgress extends MigrationProgress, CopyPosition {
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
  #last: { by: string; at: number; progress: MigrationProgress } | undefined;
  /** Whether the comparison has asked for a query. */
  #isComparing = false;

  /** With a `fill`, only that is done. It ends with a change of the schema, after which another object goes on. */
  constructor(shadows: readonly Shadow[], fill: SortedFill | undefined, id: string) {
    this.shadows = shadows;
    this.#fill = fill;
    this.#tables = (fill ? [fill.staging] : shadows).map((shadow) => new TableCopy(shadow));
    this.#comparison = new Comparison(shadows, id);
  }

  noteWritten(pages: readonly number[]): void {
    for (const table of this.#tables) table.noteWritten(pages);
    this.#fill?.noteWritten(pages);
  }

  /**
   * Does one batch, in an open write transaction. If that does not commit, this object must not be used again. Throws
   * GivenUp.
   */
  step(sql: InternalSql, step: CopyStep): CopyProgress {
    const { by, clock, size, limitPages, pace } = step;
    // A query may take so long that another instance has taken over meanwhile.
    this.#comparison.take(step.compared);
    const last = this.#last;
    const isTaken = last !== undefined && last.by !== by && clock.now() < last.at + TAKEOVER_MS;
    if (isTaken && !this.#comparison.hasPassed)
      return {
        ...last.progress,
        reached: this.#reached(),
        isReady: false,
        maySwitch: false,
        isElsewhere: true,
      };
    const scale = pace.nextScale(step.stallMs);
    const pages = Math.min(size.pages * scale, limitPages);
    // At worst, each row is on another page of the shadow and of each of its indexes.
    const trees = 1 + Math.max(...this.shadows.map(({ plan }) => plan.built.length));
    const rowsMax = Math.ceil(limitPages / trees);
    const rows = Math.min(this.#rows, rowsMax);
    const budget = new BatchBudget({ ms: size.ms * scale, pages, rows }, clock);
    const fill = this.#fill;
    const hasCaughtUp = fill?.hasBegun || this.#copy(sql, budget);
    const backlogs = hasCaughtUp ? [] : this.#tables.map((table) => table.backlog(sql));
    if (hasCaughtUp) {
      pace.noteCaughtUp();
      fill?.advance(sql, budget);
    } else if (!isOnlyPurging(budget)) {
      const leavesLeft = sum(backlogs, (each) => each.leavesLeft);
      const race = pace.noteBehind(budget.finishedLeaves, leavesLeft, clock.now());
      if (race) throw this.#outrun(step.name, race, pages < limitPages && rows < rowsMax);
    }
    if (budget.rows > 0) this.#rows = budget.nextRows(sql.connection.flush());
    const compare = hasCaughtUp && !fill ? this.#comparison.advance(sql) : undefined;
    this.#isComparing ||= compare !== undefined;
    const isReady = this.#comparison.hasPassed;
    const progress = this.#progress(backlogs, step.done);
    this.#last = { by, at: clock.now(), progress };
    const maySwitch = isReady && hasCaughtUp;
    const isFirstBatch = last === undefined;
    return { ...progress, reached: this.#reached(), isReady, isFirstBatch, maySwitch, compare };
  }

  /** Number of rows that this object has found to be copied. */
  get #copiedRows(): number {
    return sum(this.#tables, (table) => table.rows);
  }

  /** Rows that have to be checked again are still in the copy, so `done` stays at least what it was `before`. */
  #progress(backlogs: readonly Backlog[], before: number): MigrationProgress {
    const done = Math.max(before, this.#copiedRows);
    const left = (stage: MigrationStage, rows: number): MigrationProgress => {
      return { done, stage, remaining: Math.max(0, Math.round(rows)) };
    };
    if (this.#fill?.hasBegun)
      return left('indexing', (this.#copiedRows || done) - this.#fill.indexedRows);
    if (this.#isComparing && !this.#comparison.hasPassed)
      return left('comparing', this.#copiedRows - this.#comparison.rows);
    return left(
      'copying',
      sum(backlogs, (each) => each.rowsLeft),
    );
  }

  /** `race` counts leaves. `canGrow` is false if `transactionBytes` limits the batches, and not their time. */
  #outrun(name: string, { ms, done, added }: Race, canGrow: boolean): GivenUp {
    const rows = this.#tables[this.#table].rowsPerLeaf;
    return outrun(name, {
      tables: this.#tables.map(({ shadow }) => shadow.plan.old.name),
      race: { ms, done: done * rows, added: added * rows },
      remedies: canGrow ? [RAISE_STALL_MS] : [],
    });
  }

  /** Each sorted fill has two phases, staging and filling. Copying and comparing follow. */
  #reached(): number {
    const fill = this.#fill;
    const first = 2 * (fill ? this.shadows.indexOf(fill.shadow) : this.shadows.length);
    const work = fill ? fill.work : this.#comparison.passed;
    return work > 0 ? (first + 1) * PHASE_SIZE + work : first * PHASE_SIZE + this.#copiedRows;
  }

  /** Returns true if the batch has been all the way round. */
  #copy(sql: InternalSql, budget: BatchBudget): boolean {
    const tables = this.#tables;
    for (let left = tables.length; left >= 0; left--) {
      const stoppedAt = tables[this.#table].copy(sql, this.#from, budget);
      this.#from = stoppedAt ?? ALL_ROWS.low;
      if (stoppedAt !== undefined) return false;
      this.#table = (this.#table + 1) % tables.length;
    }
    return true;
  }
}

/** After a bulk DELETE, one leaf may stand for millions of rows in the shadow. Removing them ends, and is no race. */
function isOnlyPurging({ rows, insertedRows, finishedLeaves }: BatchBudget): boolean {
  return rows > 0 && insertedRows === 0 && finishedLeaves === 0;
}

function sum<T>(items: readonly T[], numberOf: (item: T) => number): number {
  return items.reduce((total, item) => total + numberOf(item), 0);
}
