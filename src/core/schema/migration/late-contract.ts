import { QuorateError } from '../../../common/base/index.ts';
import {
  changeOf,
  foldCase,
  isAt,
  nameAt,
  splitStatements,
  wordsOf,
} from '../../../common/sql/index.ts';
import { type Catalog, isSameDefinition, type SchemaObject } from './catalog.ts';
import type { CompatibilityContext } from './compatibility.ts';
import { keyOf, type LaterMigration, laterMigrations } from './judgement/schema-steps.ts';
import type { LostColumns } from './lost-columns.ts';
import { tableAfter } from './row-counts.ts';
import type { NewNames } from './table-tracker.ts';

/**
 * The last thing that a migration does to each object, by `keyOf`, and to each column, by `columnKey`. A table is
 * 'created' by a rebuild too. An object is 'changed' if that may only follow from the rename of another one.
 */
type Effects = ReadonlyMap<string, Effect>;
type Effect = 'created' | 'altered' | 'changed' | 'dropped';

/** A contract that has just run. */
export interface Contract {
  readonly name: string;
  readonly statements: readonly string[];
  readonly before: Catalog;
  readonly after: Catalog;
  readonly tableNames: NewNames;
  readonly lostColumns: LostColumns;
}

/** Returns the applied migrations that a contract was written without: they are listed after it, and it does not wait for them. */
export function migrationsOvertaking({
  store,
  program,
  entry,
}: CompatibilityContext): LaterMigration[] {
  const awaited = (entry.after ?? []).map((name) => program.ordinal(name) ?? 0);
  const known = Math.max(program.lineBefore(entry), ...awaited);
  return laterMigrations(store.sql, new Map([[store.namespace, known]]));
}

/**
 * Throws MIGRATION_FAILED if a contract has undone a definition of an overtaking migration, or has lost the values of one of
 * its columns. A rebuild of a table drops the columns and indexes that it does not know.
 */
export function refuseUndoing(overtaking: readonly LaterMigration[], contract: Contract): void {
  if (overtaking.length === 0) return;
  const own = effectsOf(contract.statements);
  for (const migration of overtaking) {
    const effects = recordedEffects(migration);
    if (effects === undefined && migration.keptSchema) continue;
    const undone = undoneBy(contract, own, effects);
    if (undone.length === 0) continue;
    throw new QuorateError(
      'MIGRATION_FAILED',
      `${contract.name} is listed before ${migration.name}, which this database has applied first, and would undo what that ${effects ? 'has' : 'may have'} done to ${undone.join(', ')}. ` +
        `Write or generate it again for the schema that this database has, and add ${migration.name} to its option \`after\``,
    );
  }
}

/** Returns the objects that lose what the `later` migration has done to them. Without its effects, it may have changed any. */
function undoneBy(
  { before, after, tableNames, lostColumns }: Contract,
  own: Effects,
  later: Effects | undefined,
): string[] {
  const isUndone = (object: SchemaObject): boolean => {
    const key = keyOf(object);
    const effect = later === undefined ? 'changed' : later.get(key);
    const now =
      object.type === 'table' ? tableAfter(object, after, tableNames) : after.find(object);
    if (effect === undefined) return false;
    if (now === undefined) return effect !== 'changed';
    const old = before.find(object);
    const isRedefined = old === undefined || !isSameDefinition(old, now);
    if (isRedefined && own.get(key) === 'created') return true;
    // ALTER TABLE keeps the rest of a table, and so does a statement that rewrites its rows.
    const columns = [...(before.tables.get(object.name)?.columns.keys() ?? [])];
    const lost = lostColumns.of(object.name).map(foldCase);
    return columns.some((name) => {
      const column = columnKey(object.name, name);
      const isChanged = own.has(column) || lost.includes(name);
      return isChanged && (effect === 'created' || later?.get(column) === 'created');
    });
  };
  // An object that the contract adds may be one that the later migration has dropped.
  const added = later === undefined ? [] : after.objects.filter((each) => !before.find(each));
  return [...before.objects, ...added]
    .filter((object) => object.storage !== 'shadow' && isUndone(object))
    .map(({ type, written }) => `${type} ${written}`);
}

/** Returns undefined if the history has neither the migration's SQL nor its definitions. */
function recordedEffects({ sql, step }: LaterMigration): Effects | undefined {
  if (sql === undefined && step === undefined) return undefined;
  const changes = Object.entries(step?.changes ?? {}).map(([key, [old]]): [string, Effect] => {
    return [key, old === null ? 'created' : 'changed'];
  });
  return new Map([...changes, ...effectsOf(splitStatements(sql ?? ''))]);
}

/** The statements tell more than the schemas before and after them: IF NOT EXISTS may have had nothing to do. */
function effectsOf(statements: readonly string[]): Effects {
  const effects = new Map<string, Effect>();
  const note = (type: string, name: string, effect: Effect): void => {
    const key = keyOf({ type, name });
    if (effect !== 'altered' || !effects.has(key)) effects.set(key, effect);
  };
  for (const words of statements.map(wordsOf)) {
    const change = changeOf(words);
    if (isAt(words, 0, 'drop')) note(words[1].text, nameAt(words, 2).name, 'dropped');
    else if (change.kind === 'create-table') note('table', change.table, 'created');
    else if (change.kind === 'rename-table') note('table', change.to, 'created');
    else if (change.kind === 'create-view') note('view', change.name, 'created');
    else if (change.kind === 'create-object')
      note(change.object === 'trigger' ? 'trigger' : 'index', change.name, 'created');
    else if (isAt(words, 0, 'alter')) note('table', nameAt(words, 2).name, 'altered');
    if (change.kind === 'add-column')
      effects.set(columnKey(change.table, change.column), 'created');
    if (change.kind === 'rename-column') effects.set(columnKey(change.table, change.to), 'created');
    if (change.kind === 'drop-column')
      effects.set(columnKey(change.table, change.column), 'dropped');
  }
  return effects;
}

function columnKey(table: string, column: string): string {
  return `column ${table}.${column}`;
}
