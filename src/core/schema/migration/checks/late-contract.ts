import { must, QuorateError } from '../../../../common/base/index.ts';
import { inLine, isApplied, namesOf } from '../../../../common/migration-rules/index.ts';
import { foldCase, splitStatements } from '../../../../common/sql/index.ts';
import { type Catalog, readCatalog, type SchemaObject } from '../catalog.ts';
import type { CompatibilityContext } from '../compatibility.ts';
import type { RunningMigration } from '../context.ts';
import {
  createdIn,
  keyOf,
  type LaterMigration,
  laterMigrations,
  namedMigrations,
} from '../judgement/schema-steps.ts';
import { affectedNames } from './affected-tables.ts';
import { bothOrders } from './both-orders.ts';
import type { MigrationCheck } from './check.ts';
import { type Additions, EmptiedColumns, type TableColumn } from './emptied-columns.ts';
import { LostColumns } from './lost-columns.ts';
import { columnKey, type NamedObjects, namedObjects } from './named-objects.ts';
import { isRecorded, type Overtaking, undoesDefinition } from './undone-definitions.ts';

/** A migration that has just run. */
interface Applied {
  /** Of a function, those that have changed the schema. */
  readonly statements: readonly string[];
  readonly before: Catalog;
  readonly after: Catalog;
  /** The columns that its SQL has not copied. For a function or a backfill, only `emptied` shows a loss. */
  readonly lost?: LostColumns;
  /** The columns of `additionsAtRisk` whose rows show a loss. */
  readonly emptied: readonly TableColumn[];
}

/** Refuses a migration that undoes one which has overtaken it. */
export function lateContract(migration: RunningMigration): MigrationCheck | undefined {
  const { sql, script, before, tracker, context, statements, overtaking, additions } = migration;
  if (overtaking.length === 0) return undefined;
  const columns = new EmptiedColumns(sql, additions);
  const lost = new LostColumns(
    sql,
    before,
    tracker,
    script?.definesSchema ? script.names : new Set(),
  );
  return {
    prepareFor: (statement) => columns.prepareFor(statement),
    follow(statement, execute) {
      columns.prepareFor(statement);
      lost.follow(statement, execute);
    },
    check(after) {
      const applied = { statements, before, after, lost, emptied: columns.find() };
      refuseUndoingLater(context, applied, overtaking);
    },
  };
}

/**
 * Throws MIGRATION_FAILED if a migration has undone the work of one that is listed after it, but was applied first, and
 * either is a contract. It was written without that one, so its rebuild of a table would drop their columns and indexes.
 */
function refuseUndoingLater(
  { store, entry }: CompatibilityContext,
  applied: Applied,
  overtaking: readonly LaterMigration[],
): void {
  const { before, after, statements } = applied;
  const own = namedObjects(statements);
  const orders =
    before === after ? undefined : bothOrders(store.sql, before, statements, overtaking);
  // An object that this migration adds may be one that the later one has dropped.
  const added = after.objects.filter((each) => !before.find(each));
  const objects = [...before.objects, ...added].filter(({ storage }) => storage !== 'shadow');
  for (const later of overtaking.map(withNames)) {
    const undone = objects.flatMap((object) =>
      orders && undoesDefinition(object, before, own, later, orders)
        ? `${object.type} ${object.written}`
        : lostValues(object, applied, own, later),
    );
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
  for (const later of overtaking.map(withNames)) {
    for (const object of before.objects) {
      const { type, name, storage } = object;
      if (type === 'trigger' && hasCreated(later, keyOf(object))) triggers.add(name);
      if (storage !== 'table' || (reached && !(reached.has(name) && reached.has('into')))) continue;
      for (const [column, { formula }] of must(before.tables.get(name)).columns) {
        if (formula || !hasAdded(later, { table: name, column })) continue;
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

/** Describes the columns of a table that `later` has defined, and that the late migration leaves without their values. */
function lostValues(
  object: SchemaObject,
  { before, after, lost, emptied }: Applied,
  own: NamedObjects,
  later: Overtaking,
): string[] {
  if (object.type !== 'table') return [];
  const [key, table] = [keyOf(object), object.name];
  const notCopied = lost && own.removed.has(key) ? lost.of(table).map(foldCase) : [];
  const remaining = notCopied.filter(
    (column) => after.tables.get(table)?.columns.has(column) !== false,
  );
  const blank = emptied.flatMap((each) => (each.table === table ? each.column : []));
  return [...new Set([...remaining, ...blank])]
    .filter((column) => hasCreated(later, key) || hasAdded(later, { table, column }))
    .map((column) => must(before.tables.get(table)?.columns.get(column)))
    .map(({ written }) => `the values of column ${object.written}.${written}`);
}

function withNames(later: LaterMigration): Overtaking {
  return { ...later, ...namedObjects(splitStatements(later.sql ?? '')) };
}

function hasCreated({ created, changes }: Overtaking, key: string): boolean {
  return created.has(key) || changes?.[key]?.[0] === null;
}

function hasAdded(later: Overtaking, { table, column }: TableColumn): boolean {
  return (
    later.created.has(columnKey(table, column)) ||
    createdIn([later], { type: 'table', name: table, column }) > 0
  );
}
