import { THRESHOLDS, type Value } from '../../../common/base/index.ts';
import { digestOf, isInternalName } from '../../../common/migration-rules/index.ts';
import { IS_AUTOMATIC_STATISTICS, quoteIdentifier } from '../../../common/sql/index.ts';

/** A connection to a node's database, or to an ordinary file. */
export interface StatisticsSql {
  rows(sql: string, ...values: Value[]): Value[][];
  execute(script: string): void;
}

/** A row of `sqlite_stat1` without its table. The index is null in the row that only has the number of rows. */
export type IndexStatistics = readonly [index: string | null, stat: string];

export interface Index {
  readonly name: string;
  /** The key of a table WITHOUT ROWID has the table's name in `sqlite_stat1`. */
  readonly storedName: string;
  readonly columns: number;
  readonly isPartial: boolean;
}

/** A table as the query planner knows it. */
export interface Table {
  readonly name: string;
  /** Partial indexes come last. */
  readonly indexes: readonly Index[];
  readonly statistics: readonly IndexStatistics[];
  /** A digest of its definitions and statistics. What was measured under another one is out of date. */
  readonly digest: string;
}

const TABLES = "select name from main.sqlite_schema where type = 'table' and rootpage > 0";
const DEFINITIONS = `select name, sql from main.sqlite_schema
  where type in ('table', 'index') and tbl_name = ?1 collate nocase order by name`;
const INDEXES = `select name, partial, (select count(*) from pragma_index_info(list.name, 'main'))
  from pragma_index_list(?1, 'main') as list order by partial, name`;
const STATISTICS =
  'select idx, stat from main.sqlite_stat1 where tbl = ?1 collate nocase order by idx';
/** Lists the tables that have grown or shrunk tenfold, or have an index without statistics. It changes nothing. */
const OUTDATED = 'PRAGMA main.optimize(0x10003)';

export function hasStatisticsTable(sql: StatisticsSql): boolean {
  return sql.rows("select 1 from main.sqlite_schema where name = 'sqlite_stat1'").length > 0;
}

/** Returns the names of the tables that need new statistics. A database with only small tables needs none. */
export function dueTables(sql: StatisticsSql): string[] {
  // Quorate's own tables are not joined with the application's, so they keep the plans for which their SQL was written.
  const tables = column(sql, TABLES).filter((name) => !isInternalName(name));
  const outdated = new Set(column(sql, OUTDATED));
  const analyzed = new Set(
    hasStatisticsTable(sql) ? column(sql, 'select tbl from main.sqlite_stat1') : [],
  );
  // Beside tables that have statistics, SQLite takes one without them for a million rows, even if it is empty.
  const due = tables.filter(
    (name) => !analyzed.has(name) || outdated.has(`ANALYZE "main"."${name.replaceAll('"', '""')}"`),
  );
  if (due.length === 0 || hasAutomaticStatistics(sql)) return due;
  return tables.some((name) => isLarge(sql, name)) ? due : [];
}

function hasAutomaticStatistics(sql: StatisticsSql): boolean {
  return sql.rows(`select 1 from main.sqlite_schema where ${IS_AUTOMATIC_STATISTICS}`).length > 0;
}

function isLarge(sql: StatisticsSql, table: string): boolean {
  const { analyzedRows } = THRESHOLDS;
  const count = `select count(*) from (select 1 from main.${quoteIdentifier(table)} limit ?1)`;
  return analyzedRows.isReachedBy(Number(sql.rows(count, analyzedRows.value)[0][0]));
}

/** A table that does not exist has no indexes, and a digest that no existing table has. */
export function readTable(sql: StatisticsSql, name: string): Table {
  const definitions = sql.rows(DEFINITIONS, name);
  const indexes = sql.rows(INDEXES, name).map(([index, partial, columns]) => ({
    name: String(index),
    storedName: definitions.some(([each]) => each === index) ? String(index) : name,
    columns: Number(columns),
    isPartial: Number(partial) === 1,
  }));
  const stored = hasStatisticsTable(sql) ? sql.rows(STATISTICS, name) : [];
  const statistics = stored.map(
    ([index, stat]): IndexStatistics => [index === null ? null : String(index), String(stat)],
  );
  return { name, indexes, statistics, digest: digestOf(JSON.stringify([definitions, statistics])) };
}

function column(sql: StatisticsSql, query: string): string[] {
  return sql.rows(query).map(([value]) => String(value));
}
