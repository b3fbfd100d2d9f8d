import { must } from '../../../common/base/index.ts';
import type { MigrationOptions, SchemaScript } from '../../../common/migration-rules/index.ts';
import { find, foldCase, LOGGED, quoteIdentifier, wordsOf } from '../../../common/sql/index.ts';
import { type InternalSql, orSqlError } from '../../engine/index.ts';
import { type Catalog, type ForeignKey, readCatalog } from '../migration/catalog.ts';
import { STATEMENT_CHECKS } from '../migration/checks/all-checks.ts';
import { Checks } from '../migration/checks/check.ts';
import type { RunningSql } from '../migration/context.ts';
import { namesInExpression } from '../migration/generated-columns.ts';
import { defaultClause } from '../migration/judgement/default-values.ts';
import { runScript } from '../migration/run-script.ts';
import { createObjects, scratchPages, withScratch } from '../migration/schema-copy.ts';
import { prepare } from '../migration/schema-transaction.ts';
import { Obstacle, refuseIf } from './obstacle.ts';
import { addedValue, ScriptEffects, type TableEffect } from './script-effects.ts';
import { type ColumnShape, type IndexShape, shapeOf, type TableShape } from './table-shape.ts';

/** Which b-trees of a table stay, and which are built ahead of time. */
export interface TablePlan {
  readonly old: TableShape;
  readonly now: TableShape;
  readonly kind: TableEffect['kind'];
  readonly filling: TableEffect['filling'];
  /** The indexes of `now` that get the b-tree of an old one, with that one. Rowids stay, so its entries are still right. */
  readonly kept: ReadonlyMap<IndexShape, IndexShape>;
  readonly built: readonly IndexShape[];
  /** The CHECK constraints against which the migration tests the existing rows. */
  readonly checks: readonly string[];
  /** The columns that the shadow needs. */
  readonly columns: readonly ColumnShape[];
  /** Those of them that are new, with the value that they have in every row, as SQL. The others are copied. */
  readonly constants: ReadonlyMap<ColumnShape, string>;
}

/**
 * Decides from the schema alone how a migration runs online, with the same result as its SQL (MI17). Returns what
 * prevents that, as a string, if anything does. `sql` is connected to the real database, whose schema is or was
 * `before`.
 */
export function planOnline(
  sql: InternalSql,
  before: Catalog,
  script: SchemaScript,
  options: MigrationOptions,
): readonly TablePlan[] | string {
  const { connection } = sql;
  try {
    refuseIf(sql.count('pragma auto_vacuum') !== 0, 'the database uses auto_vacuum');
    const plans = withScratch(connection, scratchPages(connection), (empty) => {
      return orSqlError(() => {
        empty.transaction(() => createObjects(before, empty));
        prepare(empty.connection, script, options);
        return empty.transaction(() => planTables(empty, script, options), false);
      });
    });
    if (!Array.isArray(plans)) return plans.message;
    refuseIf(plans.length === 0, 'it neither builds an index nor rewrites a table');
    for (const plan of plans) refuseUnloggedChange(sql, plan);
    return plans;
  } catch (error) {
    if (error instanceof Obstacle) return error.message;
    throw error;
  }
}

/** Returns what keeps a migration from running online; undefined = nothing. */
export function whyNotOnline(...migration: Parameters<typeof planOnline>): string | undefined {
  const plans = planOnline(...migration);
  return typeof plans === 'string' ? plans : undefined;
}

function planTables(
  sql: InternalSql,
  script: SchemaScript,
  options: MigrationOptions,
): TablePlan[] {
  const before = readCatalog(sql);
  const shapes = [...before.userTables.values()]
    .filter(({ name, storage }) => storage === 'table' && script.names.has(name))
    .map(({ name }) => shapeOf(sql, before, name));
  const effects = new ScriptEffects(sql, before);
  const quotes = options.lenient ? 'names-and-texts' : undefined;
  const running: RunningSql = { sql, name: 'on empty tables', script, quotes, options };
  runScript(
    running,
    new Checks([() => ({ follow: effects.follow }), ...STATEMENT_CHECKS], running),
  );
  effects.finish();
  const after = readCatalog(sql);
  const plans = shapes.flatMap((old) => {
    return planTable(sql, old, shapeOf(sql, after, foldCase(old.name)), effects.of(old.name)) ?? [];
  });
  if (sql.count('pragma foreign_keys') === 0) {
    for (const key of after.foreignKeys) refuseForeignKey(sql, key, before, after, plans);
  }
  return plans;
}

function planTable(
  sql: InternalSql,
  old: TableShape,
  now: TableShape,
  { kind, filling, carried, added }: TableEffect,
): TablePlan | undefined {
  const spare = new Set(old.indexes);
  const kept = new Map<IndexShape, IndexShape>();
  for (const index of now.indexes) {
    const same = [...spare].find(({ identity }) => identity === index.identity);
    if (same === undefined || index.inputs.some(({ name }) => !carried.has(name))) continue;
    kept.set(index, same);
    spare.delete(same);
  }
  const built = now.indexes.filter((index) => !kept.has(index));
  const checks =
    kind === 'rebuild' ? now.checks : [...added.values()].flatMap((each) => each.checks);
  const checked = checks.flatMap((check) => namesInExpression(wordsOf(check)));
  // A table without a plan keeps its rows during the switch, so that SQLite itself checks them.
  if (kind === 'none' && built.length === 0 && !checked.some((name) => carried.has(name)))
    return undefined;
  const columns = now.columns.filter((column) => {
    const isIndexed = built.some(({ inputs }) => inputs.includes(column));
    return kind !== 'none' || isIndexed || checked.includes(column.name);
  });
  refuseLayout({ old, now, kind, built, columns });
  const fresh = columns.filter(({ name }) => !carried.has(name));
  const constants = new Map(
    fresh.map((column) => [column, added.get(column.name)?.value ?? defaultOf(sql, now, column)]),
  );
  return { old, now, kind, filling, kept, built, checks, columns, constants };
}

function refuseLayout(plan: Omit<TablePlan, 'filling' | 'kept' | 'checks' | 'constants'>): void {
  const { old, now, kind, built, columns } = plan;
  const { name } = now;
  refuseIf(old.rowid === 'none' || now.rowid === 'none', `${name} is a WITHOUT ROWID table`);
  refuseIf(
    now.rowidColumn !== undefined && now.rowidColumn !== old.rowidColumn,
    `${name} gets another INTEGER PRIMARY KEY`,
  );
  refuseIf(
    [...old.columns, ...now.columns].some((column) => column.name === '_rowid_'),
    `${name} has a column named _rowid_`,
  );
  for (const { formula, written } of [...columns, ...(kind === 'none' ? [] : old.columns)]) {
    refuseIf(formula !== undefined, `${name}.${written} is a generated column`);
  }
  for (const index of built) refuseIf(index.isVector, `${index.name} is a vector index`);
  refuseIf(
    kind === 'rebuild' && find(wordsOf(now.definition), ['on', 'conflict']) >= 0,
    `${name} has an ON CONFLICT clause`,
  );
}

/** Returns the value that a rebuild gives a new column. One that each batch would compute anew is refused. */
function defaultOf(sql: InternalSql, table: TableShape, column: ColumnShape): string {
  const { fallback, written } = column;
  if (fallback === undefined) return 'null';
  const value = addedValue(
    sql,
    `value ${defaultClause(fallback)}`,
    { others: [], isStrict: false },
    true,
  );
  if (value !== undefined) return value;
  throw new Obstacle(`the default of the new column ${table.name}.${written} is not a constant`);
}

/** With foreign keys off, a migration is checked for new violations. The switch cannot read rows, so none may be possible. */
function refuseForeignKey(
  sql: InternalSql,
  key: ForeignKey,
  before: Catalog,
  after: Catalog,
  plans: readonly TablePlan[],
): void {
  const planOf = (table: string): TablePlan | undefined =>
    plans.find(({ now }) => foldCase(now.name) === table);
  const [child, parent] = [planOf(key.child), planOf(key.parent)];
  const { written } = must(after.userTables.get(key.child));
  const what = `the foreign key of ${written} to ${key.writtenParent}`;
  if (child === undefined && parent === undefined && isKnown(key, before)) return;
  // SQLite fails here if the parent has lost the unique key.
  sql.rows(`pragma foreign_key_check(${quoteIdentifier(written)})`);
  const known = before.tables.get(key.child)?.columns;
  const { columns } = must(after.tables.get(key.child));
  const startsNull = (name: string): boolean =>
    !known?.has(name) && must(columns.get(name)).startsNull;
  if (known === undefined || key.from.some(startsNull)) return;
  refuseIf(!isKnown(key, before), `${what} is new, and must be checked for each row`);
  const isSame = keepsValues(child, key.from) && keepsValues(parent, key.to);
  refuseIf(!isSame, `it changes a column of ${what}, which must then be checked for each row`);
}

function isKnown(key: ForeignKey, { foreignKeys }: Catalog): boolean {
  const textOf = ({ child, from, parent, to }: ForeignKey): string =>
    JSON.stringify([child, from, parent, to]);
  return foreignKeys.some((each) => textOf(each) === textOf(key));
}

/** Whether these columns store and compare the same values afterwards. */
function keepsValues(plan: TablePlan | undefined, names: readonly string[]): boolean {
  return (plan?.now.columns ?? []).every((column) => {
    if (!names.includes(column.name)) return true;
    const old = plan?.old.columns.find(({ name }) => name === column.name);
    const isSame = old?.affinity === column.affinity && old.collation === column.collation;
    return isSame && plan?.constants.has(column) === false;
  });
}

/** Listeners to a rebuilt table go on only if it has the same values, which the row log finds out by reading it. */
function refuseUnloggedChange(sql: InternalSql, { old, now }: TablePlan): void {
  if (!sql.has`select 1 from main.sqlite_schema where name = ${LOGGED + old.name} collate nocase`)
    return;
  for (const { name, written, affinity } of now.columns) {
    refuseIf(
      old.columns.some((each) => each.name === name && each.affinity !== affinity),
      `it changes the type of ${now.name}.${written}, and the changed rows of that table are logged`,
    );
  }
}
