import { replaceStatistics } from '../../../backups/index.ts';
import { NOW_MS, quoteIdentifier, ROW_LOG, sameName } from '../../../common/sql/index.ts';
import type { RestoreProgress } from '../../backups/restore-progress.ts';
import { fromClause } from './catalog.ts';
import { type Findings, ImportRefusal } from './findings.ts';
import { checkForeignKeys } from './foreign-keys.ts';
import type { TablePlan, Target } from './plan.ts';
import { buildIndex, type PostponedIndex, postponeIndexes } from './postponed-indexes.ts';
import { RowWriter } from './row-writer.ts';
import { SearchIndexes } from './search-indexes.ts';
import type { Snapshot } from './snapshot.ts';

const KEY_COLUMN = 'select name from pragma_table_info(?) where pk = 1';
const IS_LOGGED = `select 1 from sqlite_schema
  where type = 'trigger' and tbl_name = ? collate nocase and name glob '${ROW_LOG}_*'`;
/** Leaves one entry that no feed has seen. Feeds then fail with CHANGES_LOST, instead of missing the imported rows. */
const RESTART_LOG = `
  insert into ${ROW_LOG} (number, offset, name, columns)
    select max(ifnull(max(number), 0) + 1, ${NOW_MS} * 1000), 0, '', '[]' from ${ROW_LOG};
  delete from ${ROW_LOG} where number < last_insert_rowid()`;
/** SQLite's page cache, for keys in random order. A sort takes as much again. */
const CACHE_KIB = 64 * 1024;

/** Fills the tables of a copy of the database. Methods throw ImportRefusal, after which the copy must be discarded. */
export class Filling {
  /** The number of rows that were copied. */
  rows = 0;
  readonly plans: readonly TablePlan[];
  readonly #target: Target;
  readonly #notes: Findings;
  readonly #progress: RestoreProgress;
  readonly #search: SearchIndexes;
  readonly #indexes: PostponedIndex[] = [];

  constructor(
    target: Target,
    plans: readonly TablePlan[],
    notes: Findings,
    progress: RestoreProgress,
  ) {
    this.plans = plans;
    this.#target = target;
    this.#notes = notes;
    this.#progress = progress;
    target.onProgress(() => progress.show());
    target.disableTriggers();
    // Foreign keys are checked at the end, so that rows and tables may refer to each other in any order.
    target.execute(`PRAGMA foreign_keys = OFF; PRAGMA cache_size = -${CACHE_KIB}; BEGIN`);
    this.#search = new SearchIndexes(target, this.#tables);
    for (const name of this.#search.unchanged)
      notes.add('unchanged, since no trigger fills it', name);
  }

  get #tables(): string[] {
    return this.plans.map(({ name }) => name);
  }

  /** Replaces the rows and the counter of each table with those of PostgreSQL. */
  async copyRows(snapshot: Snapshot): Promise<void> {
    const target = this.#target;
    for (const table of this.#tables.toReversed())
      target.execute(`delete from ${quoteIdentifier(table)}`);
    // A role that can lock a table may still be refused its rows or its sequence. That should show before the long work.
    for (const plan of this.plans) {
      await snapshot.rows(`${queryOf(plan)} limit 0`);
      await this.#carrySequences(snapshot, plan);
    }
    for (const [at, plan] of this.plans.entries()) {
      const { name } = plan;
      const { triggered } = this.#search;
      // A trigger may look up other rows for each new one, which without an index takes quadratic time.
      if (triggered.size === 0) this.#indexes.push(...postponeIndexes(target, name));
      const writer = new RowWriter(target, plan, triggered.has(name));
      const place = `${name} (table ${at + 1} of ${this.plans.length})`;
      this.#progress.follow(() => `${place}: ${writer.count.toLocaleString('en-US')} rows`);
      await snapshot.scan(queryOf(plan), (row) => writer.write(row));
      this.#checkCount(name, writer.count);
      this.rows += writer.count;
    }
  }

  /** Builds the indexes, checks the foreign keys, and collects statistics. */
  finish(): void {
    const target = this.#target;
    target.execute('COMMIT');
    // The journal stays small, since an index changes few of the pages that exist.
    target.execute('PRAGMA journal_mode = MEMORY');
    for (const index of this.#indexes) {
      this.#begin(`building the index ${index.name}`);
      buildIndex(target, index);
    }
    target.execute('PRAGMA journal_mode = OFF');
    for (const name of this.#search.rebuilt) {
      this.#begin(`building the full-text index ${name}`);
      this.#search.rebuild(name);
    }
    this.#begin('checking foreign keys');
    checkForeignKeys(target, this.#tables);
    const logged = this.#tables.filter((table) => target.rows(IS_LOGGED, table).length > 0);
    for (const table of logged)
      this.#notes.add('change feeds must start again with after: 0', table);
    if (logged.length > 0) target.execute(RESTART_LOG);
    this.#begin('analyzing');
    replaceStatistics(target);
  }

  #begin(phase: string): void {
    this.#progress.phase = phase;
    this.#progress.show();
  }

  /** Sets the table's AUTOINCREMENT counter. SQLite raises it if a row has a higher key. */
  async #carrySequences(snapshot: Snapshot, { name, columns }: TablePlan): Promise<void> {
    const target = this.#target;
    const counted = target.hasAutoincrement(name) ? target.texts(KEY_COLUMN, name)[0][0] : '';
    for (const { source } of columns) {
      if (source.sequence === null) continue;
      if (!sameName(source.name, counted)) {
        this.#notes.add('has a sequence, but no AUTOINCREMENT to continue it', source.label);
        continue;
      }
      const [{ last }] = await snapshot.rows<{ last: string }>(
        `select greatest(last_value - (not is_called)::int, 0) as last from ${source.sequence}`,
      );
      target.rows('delete from sqlite_sequence where name = ?', name);
      target.rows('insert into sqlite_sequence values (?, ?)', name, BigInt(last));
    }
  }

  #checkCount(table: string, expected: number): void {
    const [[count]] = this.#target.rows(`select count(*) from ${quoteIdentifier(table)}`);
    if (count === expected) return;
    throw new ImportRefusal(
      `table ${table}: it has kept ${count} of ${expected} rows, because ON CONFLICT drops those with equal keys`,
    );
  }
}

function queryOf({ source, columns }: TablePlan): string {
  const selected = columns.map((each) => each.source.printed(quoteIdentifier(each.source.name)));
  return `select ${selected} from ${fromClause(source)}`;
}
