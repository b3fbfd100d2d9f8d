import { failureOf, must, SQLITE } from '../../../common/base/index.ts';
import {
  type DryRunRequest,
  type DryRunStep,
  type MigrationDryRun,
  namesOf,
  type RowChange,
} from '../../../common/migration-rules/index.ts';
import { foldCase } from '../../../common/sql/index.ts';
import type { InternalSql } from '../../engine/index.ts';
import { type Catalog, readCatalog } from './catalog.ts';
import { affectedNames } from './checks/affected-tables.ts';
import { countRows } from './checks/row-counts.ts';
import { pairNames, schemaDifference } from './schema-difference.ts';
import { schemaFingerprint } from './store.ts';
import { type NewNames, TableTracker } from './table-tracker.ts';

type RowCounts = ReadonlyMap<string, number>;

/** The database between two migrations of a dry run. */
export interface Measured {
  readonly catalog: Catalog;
  readonly rows: RowCounts;
  readonly violations: number;
}

/** Returns a function that counts the rows and foreign key violations of the tables that these migrations can affect. */
export function measuring(
  first: InternalSql,
  steps: readonly DryRunStep[],
): (sql: InternalSql) => Measured {
  const words = steps.flatMap(({ sql: script, batch }) =>
    batch === undefined ? namesOf(script) : [foldCase(batch.table), ...namesOf(batch.step)],
  );
  const affected = affectedNames(readCatalog(first), words, true);
  return (sql) => {
    const catalog = readCatalog(sql);
    const rows = new Map<string, number>();
    let violations = 0;
    for (const table of catalog.userTables.values()) {
      const count = affected.has(table.name) ? countRows(sql, table) : undefined;
      if (count === undefined) continue;
      rows.set(table.written, count);
      violations += countViolations(sql, table.written);
    }
    return { catalog, rows, violations };
  };
}

/** Returns the part of a migration's report that says what it has changed. */
export function measuredChanges(
  sql: InternalSql,
  before: Measured,
  after: Measured,
  tracker = new TableTracker(sql, before.catalog),
): Pick<
  MigrationDryRun,
  'rows' | 'violationsBefore' | 'violationsAfter' | 'fingerprint' | 'changes'
> {
  return {
    rows: rowChanges(before.rows, after.rows, tracker.tableNames),
    violationsBefore: before.violations,
    violationsAfter: after.violations,
    fingerprint: schemaFingerprint(sql),
    changes: schemaDifference(before.catalog, after.catalog, tracker),
  };
}

/** Returns 0 if a key refers to an unsuitable column: SQLite reports that on use. */
function countViolations(sql: InternalSql, table: string): number {
  try {
    return sql.count`select count(*) from pragma_foreign_key_check(${table}, 'main')`;
  } catch (error) {
    if (failureOf(error).rawCode === SQLITE.ERROR) return 0;
    throw error;
  }
}

/** A renamed table is listed under its new name, and only if its number of rows has changed. */
function rowChanges(before: RowCounts, after: RowCounts, tableNames: NewNames): RowChange[] {
  const count = (counts: RowCounts, table: string | undefined): number | null =>
    table === undefined ? null : must(counts.get(table));
  return pairNames(before.keys(), after.keys(), tableNames)
    .map(({ from, to }) => ({
      table: must(to ?? from),
      before: count(before, from),
      after: count(after, to),
    }))
    .filter((change) => change.before !== change.after);
}

export function isMeasuring({ withoutRows, withoutCounts }: DryRunRequest): boolean {
  return !withoutRows && !withoutCounts;
}
