import { QuorateError } from '../../../common/base/index.ts';
import { changeOf, isAt, nameAt, splitStatements, wordsOf } from '../../../common/sql/index.ts';
import { text } from '../../engine/index.ts';
import { type Catalog, isSameDefinition, type SchemaObject } from './catalog.ts';
import type { CompatibilityContext } from './compatibility.ts';
import { keyOf, type SchemaStep } from './judgement/schema-steps.ts';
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
  readonly statements: readonly string[];
  readonly before: Catalog;
  readonly after: Catalog;
  readonly tableNames: NewNames;
}

/**
 * Throws MIGRATION_FAILED if a contract has undone a definition of a migration that is listed after it, but was applied first.
 * The contract was written without that migration, so its rebuild of a table would drop their columns and indexes.
 */
export function refuseUndoingLater(
  { store, program, entry }: CompatibilityContext,
  contract: Contract,
): void {
  const awaited = (entry.after ?? []).map((name) => program.ordinal(name) ?? 0);
  const known = Math.max(program.lineBefore(entry), ...awaited);
  const later = store.sql.rows`select name, x, fp_before = fp_after and run_id <> 'baseline'
    from __quorate_schema_history where ns = ${store.namespace} and version > ${known} order by seq`;
  for (const [name, details, keptSchema] of later) {
    const effects = recordedEffects(JSON.parse(text(details)));
    if (effects === undefined && keptSchema) continue;
    const undone = undoneBy(contract, effects);
    if (undone.length === 0) continue;
    throw new QuorateError(
      'MIGRATION_FAILED',
      `${entry.name} is listed before ${name}, which this database has applied first, and would undo what that ${effects ? 'has' : 'may have'} done to ${undone.join(', ')}. ` +
        `Write or generate it again for the schema that this database has, and add ${name} to its option \`after\``,
    );
  }
}

/** Returns the objects that lose what the `later` migration has done to them. Without its effects, it may have changed any. */
function undoneBy(
  { statements, before, after, tableNames }: Contract,
  later: Effects | undefined,
): string[] {
  const own = effectsOf(statements);
  const isUndone = (object: SchemaObject): boolean => {
    const key = keyOf(object);
    const effect = later === undefined ? 'changed' : later.get(key);
    const now =
      object.type === 'table' ? tableAfter(object, after, tableNames) : after.find(object);
    if (effect === undefined) return false;
    if (now === undefined) return effect !== 'changed';
    const old = before.find(object);
    if (old !== undefined && isSameDefinition(old, now)) return false;
    if (own.get(key) === 'created') return true;
    // ALTER TABLE keeps the rest of a table.
    const columns = [...(before.tables.get(object.name)?.columns.keys() ?? [])];
    return columns.some((name) => {
      const column = columnKey(object.name, name);
      return own.has(column) && (effect === 'created' || later?.get(column) === 'created');
    });
  };
  // An object that the contract adds may be one that the later migration has dropped.
  const added = later === undefined ? [] : after.objects.filter((each) => !before.find(each));
  return [...before.objects, ...added]
    .filter((object) => object.storage !== 'shadow' && isUndone(object))
    .map(({ type, written }) => `${type} ${written}`);
}

/** The history has a migration's SQL unless it is very long or a function, and its definitions unless it needed a pause. */
function recordedEffects({
  sql,
  step1,
}: {
  sql?: string;
  step1?: SchemaStep;
}): Effects | undefined {
  if (sql === undefined && step1 === undefined) return undefined;
  const changes = Object.entries(step1?.changes ?? {}).map(([key, [old]]): [string, Effect] => {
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
