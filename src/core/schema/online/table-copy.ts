import { must, QuorateError } from '../../../common/base/index.ts';
import { type InternalSql, inSavepoint, type Statement } from '../../engine/index.ts';
import type { BatchBudget } from './batch-budget.ts';
import { CopiedPages, type Leaf } from './copied-pages.ts';
import { LeafCount } from './leaf-count.ts';
import { type DigestSettings, LeafDigests } from './leaf-digests.ts';
import { runWith } from './run-with.ts';
import { IN_RANGE, type Shadow } from './shadow.ts';
import { type RowRange, TableTree } from './table-tree.ts';

/** Starting a statement costs more than a few rows do, so one copies adjacent leaves, up to these limits. */
const RANGE_LEAVES = 64;
const RANGE_ROWS = 512;

/** The part of a table that is not copied, or was written since. The rows are an estimate. */
export interface Backlog {
  readonly leavesLeft: number;
  readonly rowsLeft: number;
}

/** Keeps one shadow up with its table. */
export class TableCopy {
  readonly shadow: Shadow;
  /** Number of rows in the leaves that were finished, counted each time. */
  finishedRows = 0;
  readonly #digests: DigestSettings;
  readonly #pages = new CopiedPages();
  readonly #leaves = new LeafCount();
  /** The leaves that were read so far, and their rows. */
  readonly #seen = { leaves: 0, rows: 0 };

  constructor(shadow: Shadow, digests: DigestSettings) {
    this.shadow = shadow;
    this.#digests = digests;
  }

  /** Number of rows that were copied at the end of the last batch. */
  get rows(): number {
    return this.#pages.rows;
  }

  get rowsPerLeaf(): number {
    return this.#seen.rows / Math.max(1, this.#seen.leaves);
  }

  noteWritten(pages: readonly number[]): void {
    this.#pages.noteWritten(pages);
    this.#leaves.noteWritten(pages);
  }

  backlog(sql: InternalSql): Backlog {
    const tree = new TableTree(sql, this.shadow.plan.old.name);
    const leaves = this.#leaves.count(tree);
    // A leaf that SQLite has freed counts as copied until the next walk comes by.
    const leavesLeft = Math.max(0, leaves - this.#pages.countLeaves(tree.root.page));
    return { leavesLeft, rowsLeft: leavesLeft * this.rowsPerLeaf };
  }

  /**
   * Copies what is new or has changed from rowid `from` on, until the budget is spent. Returns the rowid at which to go
   * on; undefined = nothing is left. A violated constraint is one that the table's present rows violate.
   */
  copy(sql: InternalSql, from: bigint, budget: BatchBudget): bigint | undefined {
    const { shadow } = this;
    const tree = new TableTree(sql, shadow.plan.old.name);
    const digests = new LeafDigests(sql, shadow.leaves, tree, this.#digests);
    const compile = (text: string): Statement => must(sql.connection.prepareAsIs(text));
    const purge = compile(
      `delete from ${shadow.name} where _rowid_ in (${shadow.stale(IN_RANGE)} limit ?3)`,
    );
    // With FAIL, SQLite need not keep the old content of each page for the statement.
    const conflict = shadow.isStaging ? 'ignore' : 'fail';
    const insert = compile(`insert or ${conflict} into ${shadow.insertion(IN_RANGE)} limit ?3`);
    const insertFirst = compile(
      `insert or ${conflict} into ${shadow.firstInsertion(IN_RANGE)} limit ?3`,
    );
    const probe = compile(`select 1 from ${shadow.name} where _rowid_ ${IN_RANGE}`);
    const write = (statement: Statement, { low, high }: RowRange): boolean => {
      runWith(statement, [low, high, BigInt(budget.rowsLeft)]);
      const rows = Number(sql.connection.changes);
      if (statement !== purge) budget.insertedRows += rows;
      return budget.spendRows(rows);
    };
    const copyRange = (range: RowRange): boolean => {
      if (!digests.forget(range)) return false;
      const hasRows = runWith(probe, [range.low, range.high]);
      if (hasRows && !write(purge, range)) return false;
      for (let statement = hasRows ? insert : insertFirst; ; statement = insert) {
        try {
          return write(statement, range);
        } catch (error) {
          if (!isDuplicate(error) || !this.#purgeConflicts(sql, range, digests)) throw error;
        }
      }
    };
    try {
      return this.#inRanges(tree, digests, from, budget, copyRange);
    } finally {
      for (const statement of [purge, insert, insertFirst, probe]) statement.release();
      digests.release();
    }
  }

  /** Calls `copy` for each range of adjacent leaves that need it, until it returns false. Returns where to go on. */
  #inRanges(
    tree: TableTree,
    digests: LeafDigests,
    from: bigint,
    budget: BatchBudget,
    copy: (range: RowRange) => boolean,
  ): bigint | undefined {
    let waiting: (Leaf & { readonly digest: Uint8Array })[] = [];
    let rows = 0;
    const copyWaiting = (): boolean => {
      const last = waiting.at(-1);
      if (last === undefined) return true;
      budget.ranges++;
      if (!copy({ low: waiting[0].low, high: last.high })) return false;
      for (const leaf of waiting) digests.add(leaf, leaf.digest);
      budget.finishedLeaves += waiting.length;
      this.finishedRows += rows;
      [waiting, rows] = [[], 0];
      return true;
    };
    const stoppedAt = this.#pages.walk(tree, from, (leaf) => {
      this.#seen.leaves++;
      this.#seen.rows += leaf.rows;
      const digest = digests.compute(leaf);
      if (digests.has(leaf, digest)) {
        if (!budget.spendLook(leaf.pages)) return false;
        budget.finishedLeaves++;
        this.finishedRows += leaf.rows;
        return true;
      }
      // A changed row counts twice, since it is deleted and inserted.
      const rowsMax = Math.min(RANGE_ROWS, budget.rowsLeft / 2);
      const fits = waiting.length < RANGE_LEAVES && rows + leaf.rows <= rowsMax;
      const joins = fits && waiting.at(-1)?.high === leaf.low - 1n;
      if (!(joins || copyWaiting()) || !budget.spendPages(leaf.pages)) return false;
      waiting.push({ ...leaf, digest });
      rows += leaf.rows;
      return true;
    });
    if (budget.rowsLeft > 0 && copyWaiting()) return stoppedAt;
    // The budget has ended inside these leaves, which the walk has counted as copied.
    this.#pages.noteWritten(waiting.map(({ page }) => page));
    return waiting[0].low;
  }

  /**
   * A row may collide with an outdated one elsewhere in the shadow, which has since given up its unique value. Deletes
   * such rows, which a later batch would do anyway. Returns false if there are none, so that the duplicate is real.
   */
  #purgeConflicts(sql: InternalSql, { low, high }: RowRange, digests: LeafDigests): boolean {
    const { name } = this.shadow;
    const upsert = `insert into ${this.shadow.insertion(IN_RANGE)} limit 1
      on conflict do update set _rowid_ = _rowid_ returning cast(_rowid_ as text)`;
    const other = BigInt(inSavepoint(sql, () => sql.texts(upsert, low, high))[0][0]);
    if (!sql.has(this.shadow.stale('= ?1'), other)) return false;
    digests.forget({ low: other, high: other });
    sql.rows(`delete from ${name} where _rowid_ = ?1`, other);
    return true;
  }
}

function isDuplicate(error: unknown): boolean {
  return error instanceof QuorateError && error.extendedCode === 'SQLITE_CONSTRAINT_UNIQUE';
}
