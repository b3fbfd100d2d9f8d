import type { Value } from '../../../../common/base/index.ts';
import type {
  BatchSpecification,
  ManifestEntry,
} from '../../../../common/migration-rules/index.ts';
import { quoteIdentifier } from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import { type BatchReport, runBackfill } from '../backfill.ts';
import type { SchemaStore } from '../store.ts';
import { alterColumn, asStep, execute } from './alter-column.ts';
import { type OpenChange, objectSql, openChanges } from './open-change.ts';
import { checkValues } from './round-trip.ts';
import {
  assignments,
  atDefaults,
  matchExpressions,
  newNames,
  requiredTableSql,
} from './sync-triggers.ts';
import { arrangeTriggers } from './table-triggers.ts';

/** Maximum number of rows that were written meanwhile and that one batch of the fill catches up on. */
const STALE_ROWS = 10_000;

/**
 * One batch of the second step: fills the rows that were written since the last batch, and the next range of rows. The
 * last batch starts to keep both sides in step. Throws PRECHECK_FAILED, and the errors of `runBackfill`.
 */
export function fillChange(
  store: SchemaStore,
  entry: ManifestEntry,
  change: OpenChange,
  batch: BatchSpecification,
): BatchReport {
  const { sql } = store;
  const stale = objectSql(change, 'stale');
  const verify = `select count(*) from ${quoteIdentifier(change.table)} where ${isUnfilled(change)}`;
  const left = asStep(sql, change, () => {
    const first = `select stale_rowid from ${stale} order by stale_rowid limit ${STALE_ROWS}`;
    fillRows(sql, change, `rowid in (${first})`);
    sql.rows(`delete from ${stale} where stale_rowid in (${first})`);
    return sql.count(`select count(*) from ${stale}`);
  });
  if (left > 0) {
    const { done } = store.job(entry).progress;
    return { complete: false, rows: 0, done, lag: { passed: STALE_ROWS, left } };
  }
  const report = runBackfill(store, entry, { ...batch, verify }, (after, upto) =>
    fillRange(sql, change, after, upto),
  );
  if (report.complete) asStep(sql, change, () => endFill(sql, change));
  return report;
}

function fillRange(sql: InternalSql, change: OpenChange, after: Value, upto: Value): number {
  return asStep(sql, change, () =>
    fillRows(sql, change, 'rowid > ?1 and rowid <= ?2', after, upto),
  );
}

/** Computes the new columns of some rows without firing the table's own triggers. Returns how many have changed. */
function fillRows(sql: InternalSql, change: OpenChange, where: string, ...values: Value[]): number {
  const sync = objectSql(change, 'sync');
  const sets = assignments(change, newNames(change));
  sql.rows(`insert into ${sync} default values`);
  sql.rows(
    `update or abort ${quoteIdentifier(change.table)} set ${sets} where ${where} and ${isUnfilled(change)}`,
    ...values,
  );
  const count = Number(sql.connection.changes);
  sql.rows(`delete from ${sync}`);
  checkValues(sql, change, where, ...values);
  return count;
}

function endFill(sql: InternalSql, change: OpenChange): void {
  const { table, old, required } = change;
  if (required.length > 0) execute(sql, [requiredTableSql(change)]);
  const changes = openChanges(sql).map((each) =>
    objectSql(each) === objectSql(change) ? { ...each, isFilling: false } : each,
  );
  arrangeTriggers(sql, table, changes);
  const relaxed = required.filter((column) => old.includes(column));
  execute(sql, [
    `drop table ${objectSql(change, 'stale')}`,
    ...relaxed.map((column) => alterColumn(table, column, 'drop not null')),
  ]);
}

/** The new columns of an unfilled row have their defaults: the triggers restore these when the row becomes stale. */
function isUnfilled(change: OpenChange): string {
  if (change.kind === 'require') return `${quoteIdentifier(change.old[0])} is null`;
  return `${atDefaults(change, '')} and not ${matchExpressions(change, newNames(change))}`;
}

export function hasUnfilledRows(sql: InternalSql, change: OpenChange): boolean {
  return sql.has(
    `select 1 from ${quoteIdentifier(change.table)} where ${isUnfilled(change)} limit 1`,
  );
}
