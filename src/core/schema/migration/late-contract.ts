import { QuorateError } from '../../../common/base/index.ts';
import { changeOf, splitStatements, wordsOf } from '../../../common/sql/index.ts';
import type { Catalog, SchemaObject } from './catalog.ts';
import type { CompatibilityContext } from './compatibility.ts';
import { keyOf, type SchemaStep } from './judgement/schema-steps.ts';
import { tableAfter } from './row-counts.ts';
import type { TableTracker } from './table-tracker.ts';

/** The objects that a migration has defined, by `keyOf`, and for each whether it is new. */
type Defined = ReadonlyMap<string, boolean>;

const CHANGES_ROWS = ['insert', 'update', 'delete'];

/**
 * Throws MIGRATION_FAILED if a contract has undone a definition of a migration that is listed after it, but was applied first.
 * The contract was written without that migration, so its rebuild of a table would drop their columns and indexes.
 */
export function refuseUndoingLater(
  { store, program, entry }: CompatibilityContext,
  before: Catalog,
  after: Catalog,
  tracker: TableTracker,
): void {
  const awaited = (entry.after ?? []).map((name) => program.ordinal(name) ?? 0);
  const known = Math.max(program.lineBefore(entry), ...awaited);
  const later = store.sql.texts`select name, x from __quorate_schema_history
    where ns = ${store.namespace} and version > ${known} and (fp_before <> fp_after or run_id = 'baseline') order by seq`;
  for (const [name, details] of later) {
    const defined = definedBy(JSON.parse(details));
    const undone = before.objects.filter((object) => {
      const isNew = defined === undefined ? false : defined.get(keyOf(object));
      return isNew !== undefined && isUndone(object, isNew, after, tracker);
    });
    if (undone.length === 0) continue;
    const objects = undone.map(({ type, written }) => `${type} ${written}`).join(', ');
    throw new QuorateError(
      'MIGRATION_FAILED',
      `${entry.name} is listed before ${name}, which this database has applied first, and would undo what that ${defined ? 'has' : 'may have'} done to ${objects}. ` +
        `Write or generate it again for the schema that this database has, and list it after ${name}`,
    );
  }
}

/**
 * Reads a row of the history. It has the definitions only if the migration needed no pause, and the SQL only if that is
 * short. Returns undefined if it has neither, so that the migration may have changed any object.
 */
function definedBy({ step1, sql }: { step1?: SchemaStep; sql?: string }): Defined | undefined {
  if (step1 !== undefined)
    return new Map(Object.entries(step1.changes).map(([key, [old]]) => [key, old === null]));
  if (sql === undefined) return undefined;
  const defined = new Map<string, boolean>();
  const note = (type: string, name: string, isNew: boolean): void => {
    const key = keyOf({ type, name });
    if (!defined.has(key)) defined.set(key, isNew);
  };
  for (const statement of splitStatements(sql)) {
    const change = changeOf(wordsOf(statement));
    if (change.kind === 'create-table') note('table', change.table, true);
    else if (change.kind === 'create-view') note('view', change.name, true);
    else if (change.kind === 'create-object')
      note(change.object === 'trigger' ? 'trigger' : 'index', change.name, true);
    else if (change.kind === 'rename-table') note('table', change.to, false);
    else if ('table' in change && !CHANGES_ROWS.includes(change.kind))
      note('table', change.table, false);
  }
  return defined;
}

/** Dropping an old object undoes nothing, although a later rename may have changed its definition. */
function isUndone(
  object: SchemaObject,
  isNew: boolean,
  after: Catalog,
  tracker: TableTracker,
): boolean {
  const isTable = object.type === 'table';
  const now = isTable ? tableAfter(object, after, tracker.tableNames) : after.find(object);
  if (now === undefined) return isNew;
  if (now.definition === object.definition) return false;
  // ALTER TABLE keeps the rest of a table, and the objects that follow its renames.
  if (!isTable) return tracker.renames.length === 0;
  const successor = tracker.successor(object.written);
  return successor === undefined || successor.replaced !== undefined;
}
