import { firstFew, QuorateError, shortened, type Value } from '../../../../common/base/index.ts';
import {
  type Check,
  checkPasses,
  type SchemaScript,
} from '../../../../common/migration-rules/index.ts';
import {
  findOutside,
  formatLiteral,
  quoteIdentifier,
  wordsOf,
} from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import type { Catalog, SchemaObject } from '../catalog.ts';
import type { KeyOptions } from '../foreign-keys/key-options.ts';
import type { ForeignKeyRule } from '../foreign-keys/rule.ts';
import { LENIENT_REMEDY, queryRows } from '../query.ts';
import type { NewNames } from '../table-tracker.ts';
import { writingWords } from './affected-tables.ts';
import { watchRowCounts } from './row-counts.ts';

/** How much of a failed check query's result the error message shows: number of rows, and characters per row. */
const EVIDENCE_ROWS = 5;
const EVIDENCE_CHARACTERS = 200;

/**
 * Records row counts and broken views before a migration, which must lose no rows unasked (MI7); no `script` = a
 * migration in code. Call the returned function afterwards: it throws ROWCOUNT_TRIPWIRE, DANGLING_OBJECT, or an error
 * of `keys`.
 */
export function watchSafety(
  sql: InternalSql,
  before: Catalog,
  script: SchemaScript | undefined,
  { mayLoseRows, lenient }: KeyOptions,
  keys: ForeignKeyRule,
): (after: Catalog, tableNames: NewNames, excused?: ReadonlySet<string>) => void {
  const words = script && writingWords(script);
  const checkRows = watchRowCounts(sql, before, words, mayLoseRows, keys);
  // SQLite lets a file break a view that only the next one drops.
  const checksObjects = script?.definesSchema !== false && !lenient;
  const brokenBefore = checksObjects ? brokenObjects(sql, before, false) : undefined;
  return (after, tableNames, excused) => {
    checkRows(after, tableNames, excused);
    keys.check(after, tableNames);
    if (brokenBefore === undefined) return;
    for (const [name, reason] of brokenObjects(sql, after, false)) {
      if (brokenBefore.has(name)) continue;
      const why = `after the migration, the ${name} would no longer work: ${reason}`;
      throw new QuorateError('DANGLING_OBJECT', why);
    }
  };
}

/** Runs a migration's check queries, which must return no row, or 0. Throws PRECHECK_FAILED or POSTCHECK_FAILED. */
export function runChecks(
  sql: InternalSql,
  checks: readonly Check[],
  when: 'before' | 'after',
): void {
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

/** Returns views and triggers that do not compile, with the reason. */
export function brokenObjects(
  sql: InternalSql,
  catalog: Catalog,
  allowsMissingParents: boolean,
): Map<string, string> {
  const broken = new Map<string, string>();
  const note = (name: string, statement: string): void => {
    try {
      sql.connection.prepare(statement)?.release();
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      if (!broken.has(name)) broken.set(name, error.message);
    }
  };
  for (const { type, written } of catalog.objects) {
    if (type === 'view') note(`view ${written}`, `select * from ${quoteIdentifier(written)}`);
  }
  for (const { child, parent, writtenParent } of allowsMissingParents ? [] : catalog.foreignKeys) {
    if (catalog.userTables.has(parent)) continue;
    broken.set(
      `foreign key of ${catalog.userTables.get(child)?.written} to ${writtenParent}`,
      `there is no table ${writtenParent}. ${LENIENT_REMEDY}`,
    );
  }
  for (const each of catalog.objects) {
    // The triggers of a view that does not compile cannot be tried, and the view is reported already.
    if (each.type !== 'trigger' || broken.has(`view ${each.writtenTable}`)) continue;
    note(`trigger ${each.written}`, `explain ${firingStatement(sql, each)}`);
  }
  return broken;
}

/** Returns a statement that fires a trigger. A view accepts no other kind of write than those that it has triggers for. */
export function firingStatement(
  sql: InternalSql,
  { writtenTable: table, definition }: Pick<SchemaObject, 'writtenTable' | 'definition'>,
): string {
  const words = wordsOf(definition);
  const event = words[findOutside(words, ['delete', 'insert', 'update'])]?.text;
  const on = quoteIdentifier(table);
  if (event === 'delete') return `delete from ${on}`;
  const rows = sql.texts`select name from pragma_table_info(${table})`;
  const columns = rows.map(([column]) => quoteIdentifier(column));
  if (event === 'insert') return `insert into ${on} (${columns[0]}) values (null)`;
  // Set all columns, since UPDATE OF fires only for some.
  return `update ${on} set ${columns.map((column) => `${column} = ${column}`).join(', ')}`;
}
