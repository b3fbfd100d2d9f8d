import { AUTOMATIC_STATISTICS } from '../../../common/sql/index.ts';
import { type Connection, executeUnchecked, InternalSql } from '../../engine/index.ts';
import { type Analysis, analyze, UNFINISHED } from './analysis.ts';
import { hasStatisticsTable, readTable, type StatisticsSql } from './tables.ts';

const INSERT = 'insert into main.sqlite_stat1 (tbl, idx, stat) values (?1, ?2, ?3)';
/** Removes an unfinished analysis too, and what ALTER TABLE has left under a table's old name. */
const REMOVE_UNUSED = `DELETE FROM main.sqlite_stat1
  WHERE tbl COLLATE NOCASE NOT IN (SELECT name FROM main.sqlite_schema WHERE type = 'table')`;

/** ANALYZE runs as SQLite has it, without the new schema version that an application's gets. */
export function statisticsSql(connection: Connection): StatisticsSql {
  const sql = new InternalSql(connection);
  return {
    rows: (query, ...values) => sql.rows(query, ...values),
    execute: (script) => executeUnchecked(connection, script),
  };
}

/**
 * Writes an analysis to `sqlite_stat1`, except for tables that have got other definitions or statistics since. Returns
 * false if it has written nothing. The connection must be allowed to make the schema writable.
 */
export function storeAnalysis(sql: StatisticsSql, analysis: Analysis): boolean {
  if (analysis.kind === 'up to date') return false;
  if (analysis.kind === 'unfinished') {
    createTable(sql);
    for (const [key, stat] of analysis.measured) sql.rows(INSERT, UNFINISHED, key, stat);
    return true;
  }
  const tables = analysis.tables.filter(
    ({ name, digest }) => readTable(sql, name).digest === digest,
  );
  if (tables.length === 0 && !hasStatisticsTable(sql)) return false;
  createTable(sql);
  sql.execute(REMOVE_UNUSED);
  for (const { name, statistics } of tables) {
    sql.rows('delete from main.sqlite_stat1 where tbl = ?1 collate nocase', name);
    for (const [index, stat] of statistics) sql.rows(INSERT, name, index, stat);
  }
  return true;
}

function createTable(sql: StatisticsSql): void {
  if (hasStatisticsTable(sql)) return;
  sql.execute(`PRAGMA writable_schema = ON; ${AUTOMATIC_STATISTICS}; PRAGMA writable_schema = OFF`);
}

/** Gives a database that nobody else uses the statistics that a leader would give it, in place of those that it has. */
export function replaceStatistics(sql: StatisticsSql): void {
  const drop = 'DROP TABLE IF EXISTS main.sqlite_stat1';
  sql.execute(drop);
  const steps = analyze(sql);
  let step = steps.next(false);
  while (step.done !== true) step = steps.next(false);
  sql.execute(drop);
  storeAnalysis(sql, step.value);
}
