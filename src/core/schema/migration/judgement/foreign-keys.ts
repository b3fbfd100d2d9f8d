import { sameName } from '../../../../common/sql/index.ts';
import { addedColumns, type Catalog, type ForeignKey, hasNewFormula } from '../catalog.ts';
import { type OpenChange, openChanges } from '../column-change/open-change.ts';
import type { ChangedRule, SchemaChange, Tolerance, Write } from './comparison.ts';
import { defaultsLackParent } from './default-values.ts';
import { IT_COPES, NULL_BY_DEFAULT, type Objection } from './objection.ts';

/** The actions of a foreign key that refuse a change of the parent row instead of following it. */
const REFUSING = new Set(['NO ACTION', 'RESTRICT']);

/** A foreign key of the later schema. `old` is undefined if it is new. */
interface ChangedForeignKey {
  readonly key: ForeignKey;
  readonly old: ForeignKey | undefined;
  /** Whether older code knows the referring columns, and so may have rows that refer to the parent. */
  readonly isOnKnownColumns: boolean;
  /** Whether one of the referring columns is generated. */
  readonly isGenerated: boolean;
}

/** Compares the foreign keys of two schemas. `tables` are the old tables that have changed. */
export function foreignKeyRules(change: SchemaChange, tables: ReadonlySet<string>): ChangedRule[] {
  const { sql, before, after } = change;
  const columnChanges = openChanges(sql);
  const earlier = new Map(before.foreignKeys.map((key) => [identity(key), key]));
  const kept = new Set(after.foreignKeys.map(identity));
  const dropped = before.foreignKeys
    .filter((key) => !kept.has(identity(key)))
    .map((key) => {
      const why = `it drops the foreign key of ${labelOf(key, before)}, which the older release may rely on`;
      return { objection: { why, waivableIf: IT_COPES } };
    });
  const others = after.foreignKeys.flatMap((key): ChangedRule[] => {
    const { child, from, parent } = key;
    const isOnOld = before.tables.has(child)
      ? tables.has(child) || tables.has(parent)
      : before.tables.has(parent);
    if (!isOnOld || columnChanges.some((each) => isSuccessor(key, each, before))) return [];
    const isRecomputed = from.some((column) => hasNewFormula(child, column, before, after));
    const old = isRecomputed ? undefined : earlier.get(identity(key));
    const isGenerated = from.some(
      (column) => after.tables.get(child)?.columns.get(column)?.formula,
    );
    const isOnKnownColumns = hasColumns(before, key) || (isGenerated && before.tables.has(child));
    const changed = { key, old, isOnKnownColumns, isGenerated };
    return [
      ...Array.from(objectionsToKey(changed, change), (objection) => ({ objection })),
      { effectOn: (write, tolerance) => foreignKeyEffect(write, changed, after, tolerance) },
    ];
  });
  return [...dropped, ...others];
}

/** Whether a foreign key changes the rows that refer to a parent when the parent is deleted or gets another key. */
export function followsParent({ onDelete, onUpdate }: ForeignKey): boolean {
  return !REFUSING.has(onDelete) || !REFUSING.has(onUpdate);
}

/** Schemas share the keys of their unchanged tables. */
const identities = new WeakMap<ForeignKey, string>();

function identity(key: ForeignKey): string {
  const { child, from, parent, to } = key;
  return identities.getOrInsertComputed(key, () => JSON.stringify([child, from, parent, to]));
}

function labelOf({ child, from }: ForeignKey, { userTables, tables }: Catalog): string {
  const columns = from.map((name) => tables.get(child)?.columns.get(name)?.written);
  return `${userTables.get(child)?.written}.${columns.join(', ')}`;
}

/** Objects to a key that changes what older writes do to known rows, or makes them fail whatever their values are. */
function* objectionsToKey(
  { key, old, isOnKnownColumns }: ChangedForeignKey,
  { before, after }: SchemaChange,
): Generator<Objection> {
  const { child, from, parent, writtenParent, onDelete, onUpdate } = key;
  const label = labelOf(key, after);
  // SQLite then refuses writes to both tables, with "foreign key mismatch".
  if (!hasParentKey(after, key) && (old === undefined || hasParentKey(before, old))) {
    yield { why: `${label} would refer to columns of ${writtenParent} that are not unique` };
  }
  const added = addedColumns(child, before, after).filter((name) => from.includes(name));
  if (old === undefined && !before.tables.has(parent) && added.length === 0) {
    yield {
      why: `${label} must now refer to the new table ${writtenParent}, which the older release does not fill`,
    };
  }
  const actsDifferently =
    old === undefined
      ? isOnKnownColumns && followsParent(key)
      : old.onDelete !== onDelete || old.onUpdate !== onUpdate;
  if (actsDifferently) {
    const why = `it changes what happens to ${label} when the older release deletes or updates a row of ${writtenParent}`;
    yield { why, waivableIf: IT_COPES };
  }
  const columns = after.tables.get(child)?.columns;
  if (added.length === 0 || added.some((name) => columns?.get(name)?.startsNull)) return;
  const why = `the default of ${label} must refer to a row of ${writtenParent}, which the older release does not know`;
  yield { why, fix: NULL_BY_DEFAULT };
}

/** Whether a column change has put a key on its new columns that acts like the one on its old columns. */
function isSuccessor(key: ForeignKey, change: OpenChange, before: Catalog): boolean {
  const isOn = ({ child, from }: ForeignKey, columns: readonly string[]): boolean =>
    sameName(child, change.table) &&
    from.every((each) => columns.some((name) => sameName(name, each)));
  const actsAlike = ({ parent, onDelete, onUpdate }: ForeignKey): boolean =>
    parent === key.parent && onDelete === key.onDelete && onUpdate === key.onUpdate;
  const fresh = change.fresh.map(({ name }) => name);
  return (
    isOn(key, fresh) && before.foreignKeys.some((old) => isOn(old, change.old) && actsAlike(old))
  );
}

function hasColumns({ tables }: Catalog, { child, from }: ForeignKey): boolean {
  return from.every((column) => tables.get(child)?.columns.has(column));
}

function isToOnlyKey({ tables }: Catalog, { parent, to }: ForeignKey): boolean {
  const { primaryKey = [], keys = [] } = tables.get(parent) ?? {};
  const all = [primaryKey, ...keys.map(({ columns }) => columns)];
  return all.every((columns) => columns.length === 0 || String(columns) === String(to));
}

function foreignKeyEffect(
  write: Write,
  changed: ChangedForeignKey,
  after: Catalog,
  { errors, rows }: Tolerance,
): string | undefined {
  const { table, inserts, inserted, updated, deletes } = write;
  const { key, old, isOnKnownColumns } = changed;
  const { child, from, parent, to, onDelete, onUpdate } = key;
  if (table === child && old === undefined && errors === 'none') {
    const isWritten = (column: string): boolean =>
      updated.has(column) || (inserts && inserted?.has(column) !== false);
    const rejectsOmission =
      changed.isGenerated || (rows !== undefined && defaultsLackParent(rows, after, key));
    if ((isOnKnownColumns && from.some(isWritten)) || (inserts && rejectsOmission)) {
      return `${child}.${from.join(', ')} must now refer to a row of ${parent}`;
    }
  }
  if (table !== parent) return undefined;
  // Only newer code fills a new table or column. If its foreign key follows the parent, that code expects it to.
  const matters = (action: string, was: string | undefined): boolean =>
    action !== was && (REFUSING.has(action) ? errors === 'none' : isOnKnownColumns);
  // NO ACTION is checked at the end of the statement, when the new row has taken the place of the old one.
  const isRestored = inserts && onDelete === 'NO ACTION' && isToOnlyKey(after, key);
  const replaces = write.replaces && !isRestored && !(errors === 'all' && REFUSING.has(onDelete));
  if (inserts && replaces && onDelete !== old?.onDelete) {
    return `the statement replaces rows of ${table}, to which ${child} refers (ON DELETE ${onDelete})`;
  }
  if ((deletes || replaces) && matters(onDelete, old?.onDelete)) {
    return onDelete === 'CASCADE'
      ? `the statement also deletes rows of ${child} (ON DELETE CASCADE)`
      : `the statement deletes rows of ${table}, to which ${child} refers (ON DELETE ${onDelete})`;
  }
  const column = to.find((each) => updated.has(each));
  if (column === undefined || !matters(onUpdate, old?.onUpdate)) return undefined;
  return `the statement updates ${table}.${column}, to which ${child} refers (ON UPDATE ${onUpdate})`;
}

function hasParentKey({ tables }: Catalog, { parent, to }: ForeignKey): boolean {
  const { primaryKey = [], keys = [] } = tables.get(parent) ?? {};
  const all = [primaryKey, ...keys.flatMap(({ isPlain, columns }) => (isPlain ? [columns] : []))];
  return (
    to.length > 0 && all.some((columns) => String(columns.toSorted()) === String(to.toSorted()))
  );
}
