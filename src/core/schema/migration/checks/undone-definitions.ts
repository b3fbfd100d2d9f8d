import { foldCase, isAt } from '../../../../common/sql/index.ts';
import type { Catalog, SchemaObject } from '../catalog.ts';
import { spelling } from '../generated-columns.ts';
import { keyOf, type LaterMigration } from '../judgement/schema-steps.ts';
import { splitDefinition } from '../schema-difference.ts';
import type { BothOrders } from './both-orders.ts';
import { columnKey, type NamedObjects } from './named-objects.ts';

const CONSTRAINTS = ['constraint', 'primary', 'unique', 'check', 'foreign'];

/** A migration that is listed later but was applied first, with what its recorded statements name. */
export type Overtaking = LaterMigration & NamedObjects;

/**
 * Whether the late migration, which names `own`, undoes what `later` has done to an object. Each column is judged by itself.
 *
 * For example, a hot-fix has rebuilt user (id, fax) as user (id, fax, phone). A late contract may drop fax, which is older than the
 * hot-fix, but not phone. It may redefine phone only as the listed order would.
 */
export function undoesDefinition(
  object: SchemaObject,
  before: Catalog,
  own: NamedObjects,
  later: Overtaking,
  orders: BothOrders,
): boolean {
  const key = keyOf(object);
  const [found, left] = [before.find(object)?.definition, orders.actual.get(key)];
  if (found === left && !own.all.has(key)) return false;
  const [old, now] = [partsOf(object, found), partsOf(object, left)];
  const changed = [...old.keys(), ...now.keys()].filter((part) => old.get(part) !== now.get(part));
  const isRebuilt = found !== undefined && own.created.has(key) && own.removed.has(key);
  // Without a record, it may have changed anything that is replaced now.
  if (!isRecorded(later)) return !later.keptSchema && changed.length > 0 && isRebuilt;
  const change = later.changes?.[key];
  if (change === undefined && !later.all.has(key)) return false;
  const [from, to] = [partsOf(object, change?.[0]), partsOf(object, change?.[1])];
  const isReplaced = later.created.has(key);
  const isTouched = (part: string): boolean =>
    later.changes ? from.get(part) !== to.get(part) : isReplaced || later.all.has(part);
  const isNew = (part: string): boolean =>
    later.created.has(part) ||
    (isTouched(part) && (isReplaced || (to.has(part) && !from.has(part))));
  const isLost = (part: string): boolean => {
    // The values of what is dropped may have moved to another table or column, without the constraints that `later` has added.
    if (part === key) return !now.has(key) && (isNew(key) || later.all.has(key));
    if (!now.has(part)) return isNew(part) || (later.all.has(part) && !own.all.has(part));
    // A column that is added again is another column, even if it has the same definition.
    if (own.created.has(part)) return isReplaced || isNew(part);
    return own.removed.has(part) && later.created.has(part);
  };
  if ([...old.keys()].some(isLost)) return true;
  // ALTER TABLE changes only what it names, so it can undo only what `later` names too.
  const isAltered = found !== undefined && !isRebuilt && !orders.hasReusedName;
  const isNamed = (part: string): boolean =>
    (part !== key && later.all.has(part)) ||
    own.constraints.some((name) => later.constraints.includes(name));
  const atRisk = changed.filter(
    (part) => !now.has(part) || (isTouched(part) && (!isAltered || isNamed(part))),
  );
  if (atRisk.length === 0) return false;
  const listed = partsOf(object, orders.listed().get(key));
  return atRisk.some((part) => listed.get(part) !== now.get(part));
}

/** Returns the spelling of each column by its `columnKey`, and of the rest of the definition by `keyOf`. */
function partsOf(
  object: SchemaObject,
  definition: string | null | undefined,
): ReadonlyMap<string, string> {
  const parts = new Map<string, string>();
  if (!definition) return parts;
  const clauses = splitDefinition(definition, object.storage);
  const rest = clauses.splice(-1).map(spelling);
  for (const words of clauses) {
    if (CONSTRAINTS.some((keyword) => isAt(words, 0, keyword))) rest.push(spelling(words));
    else parts.set(columnKey(object.name, foldCase(words[0].written)), spelling(words));
  }
  return parts.set(keyOf(object), rest.sort().join());
}

export function isRecorded({ sql, changes }: LaterMigration): boolean {
  return sql !== undefined || changes !== undefined;
}
