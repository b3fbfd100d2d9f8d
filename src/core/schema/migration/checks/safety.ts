import { firstFew, QuorateError, shortened, type Value } from '../../../../common/base/index.ts';
import {
  type Check,
  checkPasses,
  mayLose,
  type SchemaScript,
} from '../../../../common/migration-rules/index.ts';
import {
  findOutside,
  foldCase,
  formatLiteral,
  quoteIdentifier,
  wordsOf,
} from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import type { Catalog, SchemaObject } from '../catalog.ts';
import { LENIENT_REMEDY, queryRows } from '../query.ts';
import type { NewNames } from '../table-tracker.ts';
import { affectedNames, writingWords } from './affected-tables.ts';
import { namesRemoval, watchRowCounts } from './row-counts.ts';

/** How much of a failed check query's result the error message shows: number of rows, and characters per row. */
const EVIDENCE_ROWS = 5;
const EVIDENCE_CHARACTERS = 200;
const NO_CASCADES =
  'Nothing cascades in a migration that rebuilds a table or turns foreign keys off: change the referring rows first, or give the changes of rows a migration of their own';

/**
 * Records row counts, foreign key violations and broken views before a migration, which must lose no rows unasked (MI7);
 * no `script` = a migration in code. Call the returned function afterwards: it throws ROWCOUNT_TRIPWIRE, FK_VIOLATION or
 * DANGLING_OBJECT.
 */
export function watchSafety(
  sql: InternalSql,
  before: Catalog,
  script: SchemaScript | undefined,
  mayLoseRows: readonly string[],
  allowsMissingParents = false,
): (after: Catalog, tableNames: NewNames) => void {
  const words = script && writingWords(script);
  const checkRows = watchRowCounts(sql, before, words, mayLoseRows);
  const isEnforced = sql.count('PRAGMA foreign_keys') === 1;
  const checkReferences = isEnforced
    ? words && countReferences(sql, before, words, script.writes, mayLoseRows)
    : undefined;
  // Repeatable SQL may turn foreign keys off for only some of its statements.
  const checkViolations =
    isEnforced && !script?.unchecked.size
      ? undefined
      : watchViolations(sql, before, words ?? before.userTables.keys());
  const isDefining = script?.definesSchema !== false;
  const brokenBefore = isDefining ? brokenObjects(sql, before, allowsMissingParents) : undefined;
  return (after, tableNames) => {
    checkRows(after, tableNames);
    checkReferences?.();
    checkViolations?.(after, tableNames);
    if (brokenBefore === undefined) return;
    for (const [name, reason] of brokenObjects(sql, after, allowsMissingParents)) {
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

/** Rows of `table` whose foreign key refers to a missing row of `parent`. Names are in lower case. */
interface Violation {
  readonly table: string;
  readonly parent: string;
  /** Rowids of the rows that violate the foreign key; '?' for each row of a WITHOUT ROWID table. */
  readonly rows: string[];
}

function violations(sql: InternalSql, tables: readonly string[]): Violation[] {
  const found: Violation[] = [];
  const all = tables.flatMap(
    (name) =>
      sql.texts`select lower("table"), lower(parent), ifnull(cast(rowid as text), '?') from pragma_foreign_key_check(${name}, 'main')`,
  );
  for (const [table, parent, row] of all) {
    const known = found.findLast((each) => each.table === table && each.parent === parent);
    if (known === undefined) found.push({ table, parent, rows: [row] });
    else known.rows.push(row);
  }
  return found;
}

/**
 * Records foreign key violations before a migration that runs with foreign keys off. The returned function throws
 * FK_VIOLATION if their number has grown. Row ids are not compared, since rebuilding a table may change them.
 */
function watchViolations(
  sql: InternalSql,
  catalog: Catalog,
  words: Iterable<string>,
): (after: Catalog, tableNames: NewNames) => void {
  const changed = affectedNames(catalog, words, false);
  const referring = new Set(
    catalog.foreignKeys.flatMap(({ child, parent }) => (changed.has(parent) ? child : [])),
  );
  const checkedIn = ({ userTables }: Catalog): string[] =>
    [...userTables.keys()].filter((name) => {
      return changed.has(name) || referring.has(name) || !catalog.userTables.has(name);
    });
  const before = violations(sql, checkedIn(catalog));
  const rowsBefore = (table: string, parent: string): readonly string[] | undefined =>
    before.find((each) => each.table === table && each.parent === parent)?.rows;
  return (after, tableNames) => {
    const earlier = new Map(Array.from(tableNames, ([from, to]) => [foldCase(to), foldCase(from)]));
    const added = violations(sql, checkedIn(after)).flatMap(({ table, parent, rows }) => {
      const known =
        rowsBefore(table, parent) ??
        rowsBefore(earlier.get(table) ?? table, earlier.get(parent) ?? parent);
      if (rows.length <= (known?.length ?? 0)) return [];
      const old = new Set(known);
      const fresh = rows.filter((row) => row === '?' || !old.has(row));
      return fresh.map((row) => `${table} row ${row} → ${parent}`);
    });
    if (added.length === 0) return;
    const shown = added.slice(0, EVIDENCE_ROWS).join('; ');
    const why = `after the migration, these rows would violate a foreign key: ${shown}. ${NO_CASCADES}`;
    throw new QuorateError('FK_VIOLATION', why);
  };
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

/**
 * Counts references with ON DELETE SET NULL or SET DEFAULT. With foreign keys on, a migration can lose such references
 * without changing the table's row count. The returned function counts again, and throws ROWCOUNT_TRIPWIRE.
 */
function countReferences(
  sql: InternalSql,
  { userTables, foreignKeys }: Catalog,
  names: ReadonlySet<string>,
  writes: ReadonlySet<string>,
  mayLoseRows: readonly string[],
): (() => void) | undefined {
  if (!namesRemoval(names)) return undefined;
  const referring = new Set(
    foreignKeys.flatMap(({ child, parent }) => (names.has(parent) ? child : [])),
  );
  const counted = [...userTables.values()].flatMap(({ name, written: child }) => {
    if (!referring.has(name) || writes.has(name) || mayLose(mayLoseRows, child)) return [];
    const keys = sql.texts`select f.[from], f."table", f.on_delete,
        iif(f.on_delete = 'SET NULL', 'null', ifnull(c.dflt_value, 'null'))
      from pragma_foreign_key_list(${child}) f join pragma_table_info(${child}) c on c.name = f.[from] collate nocase
      where f.on_delete in ('SET NULL', 'SET DEFAULT')`;
    return keys.flatMap(([column, parent, action, empty]) => {
      if (!names.has(foldCase(parent)) || mayLose(mayLoseRows, parent)) return [];
      const query = `select count(*) from main.${quoteIdentifier(child)} where ${quoteIdentifier(column)} is not (${empty})`;
      return { child, column, parent, action, query, before: sql.count(query) };
    });
  });
  return () => {
    for (const { child, column, parent, action, query, before } of counted) {
      const after = sql.count(query);
      if (after >= before) continue;
      const why =
        `ON DELETE ${action} would reduce the rows in which ${child}.${column} refers to ${parent} from ${before} ` +
        `to ${after}: to keep the references, add PRAGMA foreign_keys = OFF to the migration; if the loss is intended, ` +
        `list ${parent} in mayLoseRows`;
      throw new QuorateError('ROWCOUNT_TRIPWIRE', why);
    }
  };
}
