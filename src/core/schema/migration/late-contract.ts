import { must, QuorateError } from '../../../common/base/index.ts';
import { inLine, isApplied, type SchemaScript } from '../../../common/migration-rules/index.ts';
import {
  changeOf,
  foldCase,
  isAt,
  nameAt,
  splitStatements,
  wordsOf,
} from '../../../common/sql/index.ts';
import { writingWords } from './affected-tables.ts';
import { type Catalog, isSameDefinition, type SchemaObject } from './catalog.ts';
import type { CompatibilityContext } from './compatibility.ts';
import type { TableColumn } from './emptied-columns.ts';
import { spelling } from './generated-columns.ts';
import {
  createdIn,
  keyOf,
  type LaterMigration,
  laterMigrations,
  namedMigrations,
} from './judgement/schema-steps.ts';
import type { LostColumns } from './lost-columns.ts';
import { namesRemoval } from './row-counts.ts';

/**
 * The last thing that a migration does to each object, by `keyOf`, to each column, by `columnKey`, and to the rest of a
 * table, by `constraintsKey`. A table is 'created' by a rebuild too. An object is 'changed' if that may only follow from the
 * rename of another one.
 */
type Effects = ReadonlyMap<string, Effect>;
type Effect = 'created' | 'altered' | 'changed' | 'dropped';

/** A migration that has just run. */
export interface Applied {
  /** Of a function, those that have changed the schema. */
  readonly statements: readonly string[];
  readonly before: Catalog;
  readonly after: Catalog;
  /** Knows nothing of a function. */
  readonly lost: LostColumns;
  /** Those of `columnsAtRisk` whose rows show a loss. */
  readonly emptied: readonly TableColumn[];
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

/** Returns the stored columns that `overtaking` have added, in the tables whose rows a script (undefined = code) may replace. */
export function columnsAtRisk(
  before: Catalog,
  script: SchemaScript | undefined,
  overtaking: readonly LaterMigration[],
): TableColumn[] {
  if (overtaking.length === 0) return [];
  const words = script && writingWords(script);
  const mayLoseRows = (table: string): boolean =>
    words === undefined ||
    (words.has(table) &&
      (namesRemoval(words) || before.userTables.get(table)?.words.has('replace') === true));
  const additions = overtaking.map(additionsOf);
  return [...before.tables]
    .filter(([table]) => mayLoseRows(table))
    .flatMap(([table, { columns }]) =>
      [...columns].flatMap(([column, { formula }]) => (formula ? [] : { table, column })),
    )
    .filter((place) => additions.some((isAdded) => isAdded(place)));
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
  const isAdded = additionsOf(later);
  const isDefined = (table: SchemaObject, column: string): boolean =>
    effects.get(keyOf(table)) === 'created' || isAdded({ table: table.name, column });
  const lostValues = (table: SchemaObject): string[] => {
    const notCopied = own.get(keyOf(table)) === 'created' ? lost.of(table.name).map(foldCase) : [];
    const blank = emptied.flatMap((each) => (each.table === table.name ? each.column : []));
    return [...new Set([...notCopied, ...blank])]
      .filter((column) => isDefined(table, column))
      .map((column) => must(before.tables.get(table.name)?.columns.get(column)))
      .map(({ written }) => `the values of column ${table.written}.${written}`);
  };
  const isUndone = (object: SchemaObject): boolean => {
    const effect = isRecorded(later) ? effects.get(keyOf(object)) : 'changed';
    if (effect === undefined) return false;
    const now = after.find(object) ?? renamed(object);
    if (now === undefined) return effect !== 'changed';
    const old = before.find(object);
    // An index or trigger stays with a table that was renamed to make way for a new one.
    if (now.table !== object.table && after.tables.has(object.table)) return effect !== 'changed';
    const isRebuilt = own.get(keyOf(object)) === 'created';
    const isRedefined = old === undefined || !isSameDefinition(old, now);
    if (isRebuilt && isRedefined && !keepsAlterations(applied, object, effects)) return true;
    // ALTER TABLE keeps the rest of a table.
    return [...(before.tables.get(object.name)?.columns.keys() ?? [])].some((column) =>
      own.has(columnKey(object.name, column))
        ? isDefined(object, column)
        : isAdded({ table: object.name, column }) &&
          after.tables.get(now.name)?.columns.has(column) === false,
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

/** Returns a test of whether the migration has added a column. */
function additionsOf(later: LaterMigration): (place: TableColumn) => boolean {
  const effects = recordedEffects(later);
  return ({ table, column }) =>
    effects.get(columnKey(table, column)) === 'created' ||
    createdIn([later], { type: 'table', name: table, column }) > 0;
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

function recordedEffects({ sql, step }: LaterMigration): Effects {
  const changes = Object.entries(step?.changes ?? {}).map(([key, [old]]): [string, Effect] => {
    return [key, old === null ? 'created' : 'changed'];
  });
  return new Map([...changes, ...effectsOf(splitStatements(sql ?? ''))]);
}

/**
 * The statements tell more than the schemas before and after them: IF NOT EXISTS may have had nothing to do. It counts as a
 * creation, except for one of the `oldTables` that is still in its place.
 */
function effectsOf(statements: readonly string[], oldTables: Iterable<string> = []): Effects {
  const inPlace = new Set(oldTables);
  const effects = new Map<string, Effect>();
  const note = (type: string, name: string, effect: Effect): void => {
    const key = keyOf({ type, name });
    if (effect !== 'altered' || !effects.has(key)) effects.set(key, effect);
  };
  for (const words of statements.map(wordsOf)) {
    const change = changeOf(words);
    if (change.kind === 'create-table' && inPlace.has(change.table)) continue;
    if (change.kind === 'drop-table' || change.kind === 'rename-table')
      inPlace.delete(change.table);
    if (isAt(words, 0, 'drop')) note(words[1].text, nameAt(words, 2).name, 'dropped');
    else if (change.kind === 'create-table') note('table', change.table, 'created');
    else if (change.kind === 'rename-table') note('table', change.to, 'created');
    else if (change.kind === 'create-view') note('view', change.name, 'created');
    else if (change.kind === 'create-object')
      note(change.object === 'trigger' ? 'trigger' : 'index', change.name, 'created');
    else if (isAt(words, 0, 'alter')) note('table', nameAt(words, 2).name, 'altered');
    if (change.kind === 'add-column')
      effects.set(columnKey(change.table, change.column), 'created');
    else if (change.kind === 'rename-column')
      effects.set(columnKey(change.table, change.to), 'created');
    else if (change.kind === 'drop-column')
      effects.set(columnKey(change.table, change.column), 'dropped');
    else if (isAt(words, 0, 'alter')) effects.set(constraintsKey(nameAt(words, 2).name), 'altered');
  }
  return effects;
}

function columnKey(table: string, column: string): string {
  return `column ${table}.${column}`;
}

function constraintsKey(table: string): string {
  return `constraints ${table}`;
}
