import { failureOf, QuorateError, SQLITE } from '../../../../common/base/index.ts';
import { CHANGE_PREFIX, mayLose } from '../../../../common/migration-rules/index.ts';
import { changeOf, foldCase, quoteIdentifier, wordsOf } from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import { type Catalog, mentions, type SchemaObject } from '../catalog.ts';
import type { GuardedSql } from '../context.ts';
import type { NewNames } from '../table-tracker.ts';
import { affectedNames, namesRemoval, writingWords } from './affected-tables.ts';
import type { MigrationCheck } from './check.ts';

/** Throws ROWCOUNT_TRIPWIRE if a table loses rows unasked. Counting would undo the point of running a migration online. */
export function rowCounts(running: GuardedSql): MigrationCheck | undefined {
  const { sql, script, options, before, keys, isOnline } = running;
  if (isOnline) return undefined;
  const compare = watchRowCounts(
    sql,
    before,
    script && writingWords(script),
    options.mayLoseRows,
    keys,
  );
  /** A lenient function may lose rows where it deletes or drops. For a file, the client lists those tables. */
  const excused = new Set<string>();
  return {
    prepareFor(statement) {
      if (script !== undefined || !options.lenient) return;
      const change = changeOf(wordsOf(statement));
      if (change.kind === 'delete' || change.kind === 'drop-table') excused.add(change.table);
    },
    check: (after, tableNames) => compare(after, tableNames, excused),
  };
}

/**
 * Guards against lost rows. Counts the rows of tables that SQL with the words `names` can change, except those in
 * `mayLoseRows` ('*' = all). `names` undefined = a code migration, which can change any table. No `keys` = a backfill,
 * which cannot turn foreign keys off. The returned function counts again, except in the tables `excused`, and throws
 * ROWCOUNT_TRIPWIRE.
 */
export function watchRowCounts(
  sql: InternalSql,
  before: Catalog,
  names: ReadonlySet<string> | undefined,
  mayLoseRows: readonly string[],
  keys?: { readonly mayCascade: boolean },
): (after: Catalog, tableNames?: NewNames, excused?: ReadonlySet<string>) => void {
  const counts = (
    names === undefined
      ? [...before.userTables.values()]
      : atRisk(before, names, keys?.mayCascade ?? true)
  )
    .filter(({ name }) => !mayLose(mayLoseRows, name))
    .map((table) => [table, countRows(sql, table) ?? 0] as const);
  const cascadeRemedy = ({ name }: SchemaObject): string =>
    keys?.mayCascade &&
    before.foreignKeys.some(({ child, onDelete }) => child === name && onDelete === 'CASCADE')
      ? '; to keep rows that ON DELETE CASCADE deletes, put PRAGMA foreign_keys = OFF before the statement'
      : '';
  return (after, tableNames, excused) => {
    for (const [table, count] of counts) {
      if (excused?.has(table.name)) continue;
      const found = tableAfter(table, after, tableNames);
      const left = found === undefined ? 0 : countRows(sql, found);
      if (left === undefined || left >= count) continue;
      const fate = found === undefined ? 'would be dropped' : `would have ${left}`;
      const why = `table ${table.written} had ${count} rows and ${fate} after the migration: if that is intended, list the table in mayLoseRows${found ? cascadeRemedy(table) : ''}`;
      throw new QuorateError('ROWCOUNT_TRIPWIRE', why);
    }
  };
}

/** Returns the table that has the name of an old one after a migration, or else the one that it was renamed to. */
export function tableAfter(
  { name, written }: SchemaObject,
  { userTables }: Catalog,
  tableNames: NewNames | undefined,
): SchemaObject | undefined {
  return userTables.get(name) ?? userTables.get(foldCase(tableNames?.get(written) ?? name));
}

/** Counts the rows of a table. Returns undefined for a virtual table that cannot be counted. */
export function countRows(
  sql: InternalSql,
  { written, storage }: SchemaObject,
): number | undefined {
  try {
    return sql.count(`select count(*) from main.${quoteIdentifier(written)}`);
  } catch (error) {
    if (storage === 'virtual' && failureOf(error).rawCode === SQLITE.ERROR) return undefined;
    throw error;
  }
}

/**
 * Returns the tables from which SQL with these words may remove rows: directly, through a trigger, or through ON
 * CONFLICT REPLACE. For other SQL, counting the rows of large tables would only delay writers.
 */
function atRisk(
  catalog: Catalog,
  names: ReadonlySet<string>,
  mayCascade: boolean,
): readonly SchemaObject[] {
  const triggers = catalog.objects.filter(({ type }) => type === 'trigger');
  const reached = affectedNames(catalog, names, mayCascade);
  const tables = [...catalog.userTables.values()].filter(({ name }) => reached.has(name));
  // The triggers of an open column change delete only from a table of their own.
  const deletes = ({ name, table, words }: SchemaObject): boolean =>
    !name.startsWith(CHANGE_PREFIX) && reached.has(table) && namesRemoval(words);
  const mayDelete =
    namesRemoval(names) ||
    tables.some((table) => mentions(table, 'replace')) ||
    triggers.some(deletes);
  return mayDelete ? tables : [];
}
