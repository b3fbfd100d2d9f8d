import { quoteIdentifier } from '../../../common/sql/index.ts';
import { indexFigures, isUpToDate, rowsOf, tableFigures } from './figures.ts';
import {
  dueTables,
  hasStatisticsTable,
  type Index,
  type IndexStatistics,
  readTable,
  type StatisticsSql,
  type Table,
} from './tables.ts';

/** The rows of `sqlite_stat1` with this table's name hold an unfinished analysis. SQLite ignores them, as no table has it. */
export const UNFINISHED = '__quorate_unfinished';

export interface TableStatistics extends Pick<Table, 'name' | 'digest'> {
  readonly statistics: readonly IndexStatistics[];
}

/** What has to be stored. The planner gets nothing until all is measured, since it would compare figures with guesses. */
export type Analysis =
  | { readonly kind: 'up to date' }
  /** `measured` lets any leader go on. */
  | {
      readonly kind: 'unfinished';
      readonly measured: readonly (readonly [key: string, stat: string])[];
    }
  | { readonly kind: 'finished'; readonly tables: readonly TableStatistics[] };

/** Yields before it reads a whole index or table. If it is then resumed with true, it returns what it has so far. */
export type AnalysisSteps = Generator<undefined, Analysis, boolean>;

type Measuring<T> = Generator<undefined, T, undefined>;

/** Analyzes the tables that need it. This destroys `sqlite_stat1`, so `sql` must be connected to a private copy. */
export function* analyze(sql: StatisticsSql): AnalysisSteps {
  const tables = dueTables(sql).map((name) => readTable(sql, name));
  const measurements = new Measurements(sql);
  const steps = analyzeTables(tables, measurements);
  for (let step = steps.next(); ; step = steps.next()) {
    if (step.done === true) {
      const isUnchanged = step.value.length === 0 && !measurements.isResumed;
      return isUnchanged ? { kind: 'up to date' } : { kind: 'finished', tables: step.value };
    }
    const mustStop = yield;
    if (mustStop && measurements.added.length > 0)
      return { kind: 'unfinished', measured: measurements.added };
  }
}

function* analyzeTables(
  tables: readonly Table[],
  measurements: Measurements,
): Measuring<TableStatistics[]> {
  const analyzed: TableStatistics[] = [];
  for (const table of tables) {
    const { name, digest, indexes } = table;
    const fullIndex = indexes.find(({ isPartial }) => !isPartial);
    const rows = rowsOf(yield* measurements.of(table, fullIndex));
    if (isUpToDate(table, rows)) continue;
    const statistics = fullIndex === undefined ? [tableFigures(rows)] : [];
    for (const index of indexes)
      statistics.push(indexFigures(index, yield* measurements.of(table, index), rows));
    analyzed.push({ name, digest, statistics });
  }
  return analyzed;
}

/** Measures each index once, even across leaders. */
class Measurements {
  /** Whether an earlier analysis was left unfinished. */
  readonly isResumed: boolean;
  readonly added: [key: string, stat: string][] = [];
  readonly #sql: StatisticsSql;
  readonly #known: Map<string, string>;

  constructor(sql: StatisticsSql) {
    const query = 'select idx, stat from main.sqlite_stat1 where tbl = ?1';
    const stored = hasStatisticsTable(sql) ? sql.rows(query, UNFINISHED) : [];
    this.#sql = sql;
    this.#known = new Map(stored.map(([key, stat]) => [String(key), String(stat)]));
    this.isResumed = stored.length > 0;
  }

  /** Returns the `stat` of an index as ANALYZE writes it or, without an index, the number of the table's rows. */
  *of(table: Table, index: Index | undefined): Measuring<string> {
    const key = `${table.digest} ${index?.name ?? ''}`;
    const known = this.#known.get(key);
    if (known !== undefined) return known;
    yield;
    const stat = index === undefined ? this.#count(table) : this.#analyze(index);
    this.#known.set(key, stat);
    this.added.push([key, stat]);
    return stat;
  }

  /** `count(*)` and ANALYZE count a table in one operation of SQLite, during which no other query could run. */
  #count({ name }: Table): string {
    return String(this.#sql.rows(`select count(1) from main.${quoteIdentifier(name)}`)[0][0]);
  }

  #analyze({ name }: Index): string {
    const sql = this.#sql;
    // ANALYZE loads all rows of this table again, and would leave the old row of an empty table WITHOUT ROWID.
    if (hasStatisticsTable(sql)) sql.execute('DELETE FROM main.sqlite_stat1');
    sql.execute(`ANALYZE main.${quoteIdentifier(name)}`);
    return String(sql.rows('select stat from main.sqlite_stat1').at(0)?.[0] ?? '');
  }
}
