import { CHANGE_PREFIX } from '../../../../common/migration-rules/index.ts';
import { foldCase, quoteIdentifier, sameName } from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import type { Catalog } from '../catalog.ts';
import { firingStatement } from '../checks/broken-objects.ts';
import { compile, whileCompiling } from '../judgement/compile.ts';
import { isRejection } from '../query.ts';
import { type ColumnUse, columnUses } from './column-uses.ts';
import { changedColumns, expressionOf, type OpenChange } from './open-change.ts';
import { REBUILD, refusal } from './refusal.ts';

interface Index {
  readonly isUnique: boolean;
  /** The indexed columns; undefined if the index has an expression or a WHERE clause. */
  readonly columns: readonly string[] | undefined;
}

/**
 * Finds something in the schema that would go wrong while both releases write, and describes it. Between a write and the
 * trigger that follows it, the other release's columns are outdated. Whatever looks at a row in that moment must not
 * depend on them. If the change is already open, `before` is the schema that the present migration started from.
 */
export function inexactDependent(
  sql: InternalSql,
  change: OpenChange,
  before?: Catalog,
): string | undefined {
  const uses = columnUses(sql, change, changedColumns(change));
  for (const { type, name, table, column } of uses) {
    if (name.startsWith(CHANGE_PREFIX)) {
      return `the expression of another column change that is still in progress reads ${column}`;
    }
    if (type === 'trigger' && sameName(table, change.table)) {
      return `the trigger ${name} uses ${column}, and would see an outdated value while the old and the new application release are both writing`;
    }
    // A column that becomes NOT NULL is written by both releases, so constraints and indexes see what they wrote.
    if (change.kind === 'require') continue;
    if (type === 'trigger' && insertsAgain(sql, change.table, name)) {
      return `the trigger ${name} uses ${column}, and inserts into ${change.table} when an INSERT into that same table fires it`;
    }
    if (type === 'trigger' && insertsBothSides(sql, change, name, uses, before)) {
      return `the trigger ${name} inserts into ${change.table}, and uses both the old and the new columns, so a value that it writes could be overwritten`;
    }
    if (type === 'definition') {
      return `"${name}" in the definition of ${table} uses ${column}, and would see an outdated value while the old and the new application release are both writing`;
    }
    if (type === 'index' && !isSafeIndex(sql, change, indexOf(sql, table, name))) {
      return `the unique index ${name} combines ${column} with a default, an expression or other columns, and would find false conflicts while the old and the new application release are both writing`;
    }
  }
  return change.kind === 'require' ? constantInUniqueIndex(sql, change) : undefined;
}

/** The change's triggers know only the columns that the statement itself names, and would take them for the trigger's. */
function insertsAgain({ connection }: InternalSql, table: string, trigger: string): boolean {
  const insert = `replace into ${quoteIdentifier(table)} default values`;
  const compiled = whileCompiling(connection, () => compile(connection, insert));
  if (typeof compiled === 'string') return false;
  return compiled.indirectInserts.has(foldCase(table)) && compiled.sources.has(foldCase(trigger));
}

/** In a trigger's INSERT, a column that is set to its default cannot be told from one that is omitted. */
function insertsBothSides(
  sql: InternalSql,
  { table, old }: OpenChange,
  trigger: string,
  uses: readonly ColumnUse[],
  before: Catalog | undefined,
): boolean {
  const own = uses.filter(({ type, name }) => type === 'trigger' && name === trigger);
  const sides = new Set(own.map(({ column }) => old.includes(column)));
  if (sides.size < 2) return false;
  const [[writtenTable, definition]] =
    sql.texts`select tbl_name, sql from sqlite_schema where type = 'trigger' and name = ${trigger}`;
  // A stored schema may already have such a trigger. Refusing the migrations that follow it would keep the change from finishing.
  if (before?.find({ type: 'trigger', name: foldCase(trigger) })?.definition === definition)
    return false;
  const firing = firingStatement(sql, { writtenTable, definition });
  const compiled = whileCompiling(sql.connection, () => compile(sql.connection, firing));
  return typeof compiled !== 'string' && compiled.indirectInserts.has(foldCase(table));
}

/**
 * Throws PRECHECK_FAILED if an old column is computed from a column outside of the change, other than the primary key. A
 * write to that column converts nothing, so the next conversion would overwrite a right value with an outdated one.
 */
export function refuseOtherInputs(sql: InternalSql, change: OpenChange): void {
  const { table, old } = change;
  const others = sql.texts`select name from pragma_table_xinfo(${table}) where not pk`
    .flat()
    .filter((name) => !includesAll(changedColumns(change), [name]));
  for (const column of old) {
    const query = `select ${expressionOf(change, column)} from ${quoteIdentifier(table)}`;
    const compiled = whileCompiling(sql.connection, () => compile(sql.connection, query));
    if (typeof compiled === 'string') throw refusal(change, compiled);
    const other = others.find((name) => compiled.reads.has(foldCase(`${table}.${name}`)));
    if (other === undefined) continue;
    const why =
      `the expression for ${column} reads ${other}, so the old and the new application release would disagree once ${other} is updated; ` +
      'put a migration of kind breaking, which may be empty, before this one';
    throw refusal(change, why);
  }
}

/** A unique index accepts any number of NULLs, but only one row with the constant that replaces them. */
function constantInUniqueIndex(sql: InternalSql, change: OpenChange): string | undefined {
  const [column] = change.old;
  const isUnique = sql.has`select 1 from pragma_index_list(${change.table}) l join pragma_index_info(l.name) i
    where l."unique" and not l.partial and i.name = ${column} collate nocase`;
  const value = expressionOf(change, column);
  try {
    if (!isUnique || sql.count(`select ${value} is ${value}`) === 0) return undefined;
  } catch (error) {
    // An expression that does not compile without the table reads the row, so it is no constant.
    if (isRejection(error)) return undefined;
    throw error;
  }
  return `${column} is unique, so older code could no longer write NULL to more than one row once NULL is replaced by ${value}`;
}

/** A unique index is safe if the other release's INSERT puts NULL into it, and its UPDATE leaves the entry as it is. */
function isSafeIndex(sql: InternalSql, change: OpenChange, { isUnique, columns }: Index): boolean {
  if (!isUnique) return true;
  const sides = [change.old, change.fresh.map(({ name }) => name)];
  if (columns === undefined || !sides.some((side) => includesAll(side, columns))) return false;
  return columns.some(
    (column) => sql.has`select 1 from pragma_table_info(${change.table})
      where name = ${column} and lower(ifnull(dflt_value, 'null')) = 'null'`,
  );
}

/**
 * Returns the indexes that are dropped together with the old columns, because the new columns have an index like them.
 * Throws PRECHECK_FAILED if anything else uses an old column.
 */
export function replacedIndexes(sql: InternalSql, change: OpenChange): readonly string[] {
  const fresh = change.fresh.map(({ name }) => name);
  const successors = sql.texts`select name from pragma_index_list(${change.table})`
    .map(([name]) => indexOf(sql, change.table, name))
    .filter(({ columns }) => columns !== undefined && includesAll(fresh, columns));
  const replaced = new Set<string>();
  for (const use of columnUses(sql, change, change.old)) {
    const index = use.type === 'index' ? indexOf(sql, use.table, use.name) : undefined;
    if (index?.columns === undefined || !includesAll(change.old, index.columns)) {
      throw refusal(change, lostDependentText(use));
    }
    if (!successors.some(({ isUnique }) => isUnique || !index.isUnique)) {
      const word = index.isUnique ? 'unique' : 'indexed';
      const why = `the index ${use.name} would be lost: add "${word}" to the definition of ${fresh[0]}, or ${DROP_FIRST}`;
      throw refusal(change, why);
    }
    replaced.add(use.name);
  }
  return [...replaced];
}

const DROP_FIRST = 'drop it in an earlier migration of kind contract';

function lostDependentText({ type, name, column }: ColumnUse): string {
  if (type === 'table' || type === 'definition') {
    const what = type === 'table' ? `the table ${name}` : `"${name}"`;
    return `${what} refers to ${column}, which would be dropped; ${REBUILD}`;
  }
  return `the ${type} ${name} uses ${column}, which would be dropped: ${DROP_FIRST}, and create a replacement in a later migration`;
}

function indexOf(sql: InternalSql, table: string, name: string): Index {
  const [isUnique, isPartial] =
    sql.first`select "unique", partial from pragma_index_list(${table}) where name = ${name}` ?? [];
  const hasExpression = sql.has`select 1 from pragma_index_info(${name}) where cid < 0`;
  const isPlain = Number(isPartial) === 0 && !hasExpression;
  const columns = isPlain
    ? sql.texts`select name from pragma_index_info(${name})`.flat()
    : undefined;
  return { isUnique: Number(isUnique) === 1, columns };
}

function includesAll(names: readonly string[], columns: readonly string[]): boolean {
  return columns.every((column) => names.some((name) => sameName(name, column)));
}
