import { QuorateError } from '../../../common/base/index.ts';
import type { Catalog, SchemaObject } from './catalog.ts';
import type { CompatibilityContext } from './compatibility.ts';
import { keyOf, laterMigrations } from './judgement/schema-steps.ts';
import { tableAfter } from './row-counts.ts';
import type { TableTracker } from './table-tracker.ts';

/**
 * Throws MIGRATION_FAILED if a contract has undone a definition of a migration that is listed after it, but was applied first.
 * The contract was written without that migration, so its rebuild of a table would drop their columns and indexes.
 * The history has the definitions only of migrations that needed no pause.
 */
export function refuseUndoingLater(
  { store, program, entry }: CompatibilityContext,
  before: Catalog,
  after: Catalog,
  tracker: TableTracker,
): void {
  const awaited = (entry.after ?? []).map((name) => program.ordinal(name) ?? 0);
  const known = Math.max(program.lineBefore(entry), ...awaited);
  for (const { name, step } of laterMigrations(store.sql, new Map([[store.namespace, known]]))) {
    const undone = before.objects.filter((object) => {
      const change = step?.changes[keyOf(object)];
      return change !== undefined && isUndone(object, change[0] === null, after, tracker);
    });
    if (undone.length === 0) continue;
    const objects = undone.map(({ type, written }) => `${type} ${written}`).join(', ');
    throw new QuorateError(
      'MIGRATION_FAILED',
      `${entry.name} is listed before ${name}, which this database has applied first, and would undo what that has done to ${objects}. ` +
        `Write or generate it again for the schema that this database has, and list it after ${name}`,
    );
  }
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
