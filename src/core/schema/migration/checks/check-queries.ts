import { firstFew, QuorateError, shortened, type Value } from '../../../../common/base/index.ts';
import { type Check, checkPasses } from '../../../../common/migration-rules/index.ts';
import { formatLiteral } from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import type { RunningMigration } from '../context.ts';
import { queryRows } from '../query.ts';
import type { MigrationCheck } from './check.ts';

/** How much of a failed check query's result the error message shows: number of rows, and characters per row. */
const EVIDENCE_ROWS = 5;
const EVIDENCE_CHARACTERS = 200;

/** Runs the migration's own `checks.before` at once, and its `checks.after` at the end. */
export function checkQueries({ sql, context: { request } }: RunningMigration): MigrationCheck {
  runQueries(sql, request.before, 'before');
  return { check: () => runQueries(sql, request.after, 'after') };
}

/** Runs a migration's check queries, which must return no row, or 0. Throws PRECHECK_FAILED or POSTCHECK_FAILED. */
function runQueries(sql: InternalSql, checks: readonly Check[], when: 'before' | 'after'): void {
  for (const check of checks) {
    const rows = queryRows(sql, check.sql);
    if (checkPasses(rows)) continue;
    const why = `${check.message || `a check query ${when} the migration failed`}: ${evidence(rows)}`;
    throw new QuorateError(when === 'before' ? 'PRECHECK_FAILED' : 'POSTCHECK_FAILED', why);
  }
}

function evidence(rows: readonly Value[][]): string {
  return firstFew(rows, EVIDENCE_ROWS, (row) => {
    const line = row.map((value) => formatLiteral(value)).join(', ');
    return shortened(line, EVIDENCE_CHARACTERS);
  });
}
