import type { Clock, HashFactory } from '../../../common/base/index.ts';
import type {
  ComparisonQuery,
  ComparisonResult,
  MigrationProgress,
  MigrationStage,
} from '../../../common/migration-rules/index.ts';
import type { InternalSql } from '../../engine/index.ts';
import type { GivenUp } from '../migration/given-up.ts';
import { outrun, type Pace, RAISE_STALL_MS, type Race } from '../migration/pace.ts';
import type { ResumePoint } from '../migration/resume-point.ts';
import type { CopyPosition } from '../migration/setbacks.ts';
import { BatchBudget, type BatchSize } from './batch-budget.ts';
import { Comparison } from './comparison.ts';
import { evidenceOf, resumePointOf } from './resume.ts';
import type { Shadow } from './shadow.ts';
import { SortedFill } from './sorted-fill.ts';
import { type Backlog, TableCopy } from './table-copy.ts';
import { ALL_ROWS } from './table-tree.ts';

/** Another instance takes the copying over if the one that does it has not asked for this long. */
const TAKEOVER_MS = 1_000;
/** More than the rows or steps of any phase. */
const PHASE_SIZE = 2 ** 40;

/** What a copy begins with. */
export interface CopyStart {
  /** Differs from that of every other copy. */
  readonly id: string;
  readonly hash: HashFactory;
  readonly batchPages: number;
  /** What the last batch has left, under any leader. */
  readonly stored: ResumePoint | undefined;
}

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
  readonly #salt: string;
  /** The table and rowid at which the next batch begins. Going round keeps busy rows from starving the others. */
  #table: number;
  #from: bigint;
  /** The rows before the point at which this object has joined the first pass; undefined = that pass is over. */
  #earlierRows: number | undefined;
  #rows: number;
  #last:
    | { by: string; at: number; progress: MigrationProgress; resume: ResumePoint | undefined }
    | undefined;
  /** Whether a batch of this object has left nothing. Until then, it may have to look at every leaf. */
  #hasCaughtUp = false;

  /** If a shadow waits for a sorted fill, only that is done. It ends with a change of the schema, and so with this object. */
  constructor(sql: InternalSql, shadows: readonly Shadow[], start: CopyStart) {
    const filled = SortedFill.nextShadow(sql, shadows);
    const written = filled ? [filled.staging] : shadows;
    const { salt, firstPass, steps, compared, rows } = resumePointOf(sql, written, start.stored);
    this.shadows = shadows;
    this.#salt = salt;
    this.#rows = rows;
    this.#table = firstPass?.table ?? 0;
    this.#from = BigInt(firstPass?.from ?? ALL_ROWS.low);
    this.#earlierRows = firstPass?.rows;
    this.#fill = filled && new SortedFill(sql, filled, start.batchPages, steps);
    this.#tables = written.map((shadow) => new TableCopy(shadow, { hash: start.hash, salt }));
    this.#comparison = new Comparison(shadows, start.id, compared);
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
    if (isTaken && !this.#isReady)
      return {
        ...last.progress,
        resume: last.resume,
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
      this.#hasCaughtUp = true;
      pace.noteCaughtUp();
      fill?.advance(sql, budget);
    } else if (!isOnlyPurging(budget)) {
      const leavesLeft = sum(backlogs, (each) => each.leavesLeft);
      const race = pace.noteBehind(budget.finishedLeaves, leavesLeft, clock.now());
      if (race) throw this.#outrun(step.name, race, pages < limitPages && rows < rowsMax);
    }
    if (budget.rows > 0) this.#rows = budget.nextRows(sql.connection.flush());
    const compare = hasCaughtUp && !fill ? this.#comparison.advance(sql) : undefined;
    const progress = this.#progress(backlogs, step.done);
    const resume = this.#resumePoint(sql, scale);
    this.#last = { by, at: clock.now(), progress, resume };
    const isReady = this.#isReady;
    const maySwitch = isReady && hasCaughtUp;
    const isFirstBatch = last === undefined;
    return {
      ...progress,
      reached: this.#reached(),
      isReady,
      isFirstBatch,
      maySwitch,
      compare,
      resume,
    };
  }

  get #isReady(): boolean {
    return this.#hasCaughtUp && this.#comparison.hasPassed;
  }

  #resumePoint(sql: InternalSql, scale: number): ResumePoint | undefined {
    if (this.#fill?.isOver) return undefined;
    const written = this.#tables.map(({ shadow }) => shadow);
    const firstPass = { table: this.#table, from: `${this.#from}`, rows: this.#copiedRows };
    return {
      evidence: evidenceOf(sql, written),
      salt: this.#salt,
      firstPass: this.#earlierRows === undefined ? undefined : firstPass,
      steps: this.#fill?.journal.length ?? 0,
      compared: this.#comparison.compared,
      scale,
      rows: this.#rows,
    };
  }

  /** Number of rows that are known to be copied. */
  get #copiedRows(): number {
    if (this.#earlierRows === undefined) return sum(this.#tables, (table) => table.rows);
    return this.#earlierRows + sum(this.#tables, (table) => table.finishedRows);
  }

  /** Rows that have to be checked again are still in the copy, so `done` stays at least what it was `before`. */
  #progress(backlogs: readonly Backlog[], before: number): MigrationProgress {
    const done = Math.max(before, this.#copiedRows);
    const left = (stage: MigrationStage, rows: number): MigrationProgress => {
      return { done, stage, remaining: Math.max(0, Math.round(rows)) };
    };
    if (this.#fill?.hasBegun)
      return left('indexing', (this.#copiedRows || done) - this.#fill.indexedRows);
    if (this.#hasCaughtUp && !this.#comparison.hasPassed)
      return left('comparing', this.#copiedRows - this.#comparison.rows);
    return left('copying', sum(backlogs, (each) => each.rowsLeft) - (this.#earlierRows ?? 0));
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
    const work = fill ? fill.work : this.#comparison.compared.queries;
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
      if (this.#table === 0) this.#earlierRows = undefined;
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
