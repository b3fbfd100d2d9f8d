import { must, QuorateError } from '../../../../common/base/index.ts';
import { inLine, isApplied, namesOf } from '../../../../common/migration-rules/index.ts';
import { changeOf, foldCase, wordsOf } from '../../../../common/sql/index.ts';
import { type Catalog, isSameDefinition, readCatalog, type SchemaObject } from '../catalog.ts';
import type { CompatibilityContext } from '../compatibility.ts';
import { spelling } from '../generated-columns.ts';
import {
  createdIn,
  keyOf,
  type LaterMigration,
  laterMigrations,
  namedMigrations,
} from '../judgement/schema-steps.ts';
import { affectedNames } from './affected-tables.ts';
import { type Additions, EmptiedColumns, type TableColumn } from './emptied-columns.ts';
import type { LostColumns } from './lost-columns.ts';
import {
  columnKey,
  constraintKeys,
  constraintsKey,
  type Effect,
  type Effects,
  effectsOf,
  mentionKey,
  notNullKey,
  recordedEffects,
} from './stated-effects.ts';

/** A migration that has just run. */
export interface Applied {
  /** Of a function, those that have changed the schema. */
  readonly statements: readonly string[];
  readonly before: Catalog;
  readonly after: Catalog;
  /** Knows nothing of a function. A backfill has none. */
  readonly lost?: LostColumns;
  /** The columns of `additionsAtRisk` whose rows show a loss. */
  readonly emptied: readonly TableColumn[];
}

/** The name of `table`, or of one of its columns. */
interface ReusedName {
  readonly table: string;
  readonly name: string;
}

/**
 * Throws MIGRATION_FAILED if a migration has undone the work of one that is listed after it, but was applied first, and
 * either is a contract. It was written without that one, so its rebuild of a table would drop their columns and indexes.
 */
export function refuseUndoingLater(
  { entry }: CompatibilityContext,
  applied: Applied,
  overtaking: readonly LaterMigration[],
): void {
  if (overtaking.length === 0) return;
  const own = effectsOf(applied.statements, applied.before.tables.keys());
  for (const later of overtaking) {
    const undone = undoneBy(applied, own, later);
    if (undone.length === 0) continue;
    const order = inLine(entry)
      ? `list it after ${later.name}`
      : `add ${later.name} to its option \`after\`, with its new number if you have renumbered it`;
    throw new QuorateError(
      'MIGRATION_FAILED',
      `${entry.name} is listed before ${later.name}, which this database has applied first, and would undo what that ${isRecorded(later) ? 'has' : 'may have'} done to ${undone.join(', ')}. ` +
        `Write or generate it again for the schema that this database has, and ${order}`,
    );
  }
}

/** Returns the applied migrations that this one was written without. The order of two numbered ones was judged before. */
export function appliedFirst(
  { store, program, entry }: CompatibilityContext,
  overtakenBy: readonly string[],
): LaterMigration[] {
  const { entries } = program.manifest;
  const last = entries.findLastIndex(
    ({ name }) => name === entry.name || entry.after?.includes(name),
  );
  const state = store.state();
  const later = entries.slice(last + 1).filter(({ name }) => isApplied(program, state, name));
  return [
    ...namedMigrations(store, [...overtakenBy, ...later.map(({ name }) => name)]),
    ...laterMigrations(store.sql, new Map([[store.namespace, program.max]])),
  ];
}

/** Returns what `overtaking` have added, as far as SQL with the words `names` (undefined = code) can insert rows there. */
export function additionsAtRisk(
  before: Catalog,
  names: Iterable<string> | undefined,
  overtaking: readonly LaterMigration[],
): Additions {
  const columns = new Map<SchemaObject, Set<string>>();
  const triggers = new Set<string>();
  if (overtaking.length === 0) return { columns, triggers };
  const reached = names && affectedNames(before, names, true);
  for (const later of overtaking) {
    const effects = recordedEffects(later);
    for (const object of before.objects) {
      const { type, name, storage } = object;
      if (type === 'trigger' && effects.get(keyOf(object)) === 'created') triggers.add(name);
      if (storage !== 'table' || (reached && !(reached.has(name) && reached.has('into')))) continue;
      for (const [column, { formula }] of must(before.tables.get(name)).columns) {
        if (formula || !hasAdded(later, effects, { table: name, column })) continue;
        columns.set(object, (columns.get(object) ?? new Set<string>()).add(column));
      }
    }
  }
  return { columns, triggers };
}

/** Runs a backfill's statement with `run`, and throws like `refuseUndoingLater`. */
export function keepingLaterValues<T>(
  context: CompatibilityContext,
  overtaking: readonly LaterMigration[],
  statement: string,
  run: () => T,
): T {
  if (overtaking.length === 0) return run();
  const { sql } = context.store;
  const catalog = readCatalog(sql, new Set());
  const columns = new EmptiedColumns(sql, additionsAtRisk(catalog, namesOf(statement), overtaking));
  columns.prepareFor(statement);
  const result = run();
  const emptied = columns.find();
  refuseUndoingLater(
    context,
    { statements: [], before: catalog, after: catalog, emptied },
    overtaking,
  );
  return result;
}

/** Returns the objects that lose what the `later` migration has done to them. Without a record, it may have changed any. */
function undoneBy(applied: Applied, own: Effects, later: LaterMigration): string[] {
  const { before, after, lost, emptied } = applied;
  if (!isRecorded(later) && later.keptSchema) return [];
  const effects = recordedEffects(later);
  // A table keeps its row in sqlite_schema when it is renamed, but a new one can take the row of a dropped one.
  const renamed = (old: SchemaObject): SchemaObject | undefined =>
    old.type === 'table' && own.get(keyOf(old)) !== 'dropped'
      ? after.objects.find(({ type, row }) => type === 'table' && row === old.row)
      : undefined;
  const reused = reusedNames(applied);
  const isAdded = (place: TableColumn): boolean => hasAdded(later, effects, place);
  const isDefined = (table: SchemaObject, column: string): boolean =>
    effects.get(keyOf(table)) === 'created' || isAdded({ table: table.name, column });
  const lostValues = (table: SchemaObject): string[] => {
    const notCopied =
      lost && own.get(keyOf(table)) === 'created' ? lost.of(table.name).map(foldCase) : [];
    const blank = emptied.flatMap((each) => (each.table === table.name ? each.column : []));
    return [...new Set([...notCopied, ...blank])]
      .filter((column) => isDefined(table, column))
      .map((column) => must(before.tables.get(table.name)?.columns.get(column)))
      .map(({ written }) => `the values of column ${table.written}.${written}`);
  };
  const losesConstraint = (table: SchemaObject): boolean =>
    constraintKeys(effects, table.name).some((key) => own.has(key));
  // ALTER TABLE keeps the rest of a table.
  const losesColumn = (table: SchemaObject, now: SchemaObject): boolean =>
    [...(before.tables.get(table.name)?.columns ?? [])].some(([column, { isNotNull }]) => {
      const current = after.tables.get(now.name)?.columns.get(column);
      if (effects.has(notNullKey(table.name, column)) && current?.isNotNull === !isNotNull)
        return true;
      if (own.has(columnKey(table.name, column))) return isDefined(table, column);
      return current === undefined && isAdded({ table: table.name, column });
    });
  const isUndone = (object: SchemaObject): boolean => {
    const effect = isRecorded(later) ? effects.get(keyOf(object)) : 'changed';
    if (effect === undefined) return false;
    const now = after.find(object) ?? renamed(object);
    if (now === undefined) return effect !== 'changed';
    const old = before.find(object);
    const isRebuilt = own.get(keyOf(object)) === 'created';
    const isRedefined = old === undefined || !isSameDefinition(old, now);
    if (isRebuilt && isRedefined && !keepsAlterations(applied, object, effects)) return true;
    // A reference follows a table or column that was renamed to make way for a new one.
    const hasFollowed = ({ table, name }: ReusedName): boolean =>
      object.words.has(table) &&
      (effect === 'created' || effects.has(mentionKey(object.name, name))) &&
      usesOf(name, now) < usesOf(name, object);
    return (
      (!isRebuilt && reused.some(hasFollowed)) ||
      (isRedefined && losesConstraint(object)) ||
      losesColumn(object, now)
    );
  };
  // An object that the contract adds may be one that the later migration has dropped.
  const added = isRecorded(later) ? after.objects.filter((each) => !before.find(each)) : [];
  return [...before.objects, ...added]
    .filter(({ storage }) => storage !== 'shadow')
    .flatMap((object) => {
      if (isUndone(object)) return `${object.type} ${object.written}`;
      return object.type === 'table' ? lostValues(object) : [];
    });
}

function hasAdded(
  later: LaterMigration,
  effects: Effects,
  { table, column }: TableColumn,
): boolean {
  return (
    effects.get(columnKey(table, column)) === 'created' ||
    createdIn([later], { type: 'table', name: table, column }) > 0
  );
}

/** Returns the names that a rename has taken from a table or column, and that another one has now. */
function reusedNames({ statements, after }: Applied): ReusedName[] {
  return statements.flatMap((statement) => {
    const change = changeOf(wordsOf(statement));
    if (change.kind !== 'rename-table' && change.kind !== 'rename-column') return [];
    const { table } = change;
    const now = after.tables.get(table);
    if (change.kind === 'rename-table') return now ? { table, name: table } : [];
    return now?.columns.has(change.column) ? { table, name: change.column } : [];
  });
}

function usesOf(name: string, { definition }: SchemaObject): number {
  return namesOf(definition).filter((each) => each === name).length;
}

/**
 * Whether a migration with these `effects` has only added, renamed or dropped columns of a table, and a rebuild has left them
 * so. Unless it has kept at least one, nothing shows that it was written for the altered table.
 */
function keepsAlterations(
  { before, after }: Applied,
  table: SchemaObject,
  effects: Effects,
): boolean {
  if (effects.get(keyOf(table)) !== 'altered' || effects.has(constraintsKey(table.name)))
    return false;
  const columnsIn = ({ tables }: Catalog, effect: Effect): string[] =>
    [...(tables.get(table.name)?.columns ?? [])].flatMap(([name, { definition }]) =>
      effects.get(columnKey(table.name, name)) === effect ? spelling(wordsOf(definition)) : [],
    );
  const [added, kept] = [columnsIn(before, 'created'), columnsIn(after, 'created')];
  return (
    added.length > 0 &&
    added.every((column) => kept.includes(column)) &&
    columnsIn(after, 'dropped').length === 0
  );
}

function isRecorded({ sql, step }: LaterMigration): boolean {
  return sql !== undefined || step !== undefined;
}
