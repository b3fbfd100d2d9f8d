import {
  canonicalSchema,
  find,
  findOutside,
  foldCase,
  partsIn,
  type Word,
  wordsOf,
} from '../../../common/sql/index.ts';
import type { Catalog, Column, SchemaObject, Table } from './catalog.ts';
import { spelling } from './generated-columns.ts';
import { tableAfter } from './row-counts.ts';
import type { NewNames, TableTracker } from './table-tracker.ts';

/** Returns an object's CREATE statement in a normalised form, so that two objects are equal if these strings are. */
export function meaningOf({ type, written, writtenTable, definition }: SchemaObject): string {
  return canonicalSchema([[type, written, writtenTable, definition]]);
}

/**
 * Describes the changes of a schema, one line for each: 'table t added', 'column t.c dropped', 'column t.a renamed to
 * b', 'view v changed'.
 */
export function schemaDifference(before: Catalog, after: Catalog, tracker: TableTracker): string[] {
  const [old, current] = [before, after].map(({ objects }) => {
    return new Map(objects.map((each) => [keyOf(each.type, each.name), each]));
  });
  const newKeys = new Map(
    [...tracker.tableNames].map(([from, to]) => [keyOf('table', from), keyOf('table', to)]),
  );
  const withRenames = new Set(tracker.renames.map(({ table }) => table));
  return pairNames(old.keys(), current.keys(), newKeys).flatMap(({ from = '', to = '' }) => {
    const [then, now] = [old.get(from), current.get(to)];
    if (then === undefined) return now === undefined ? [] : `${labelOf(now)} added`;
    if (now === undefined) return `${labelOf(then)} dropped`;
    if (then.definition === now.definition && !withRenames.has(now.written)) return [];
    const columns =
      then.type === 'table'
        ? columnChanges(
            now.written,
            describedColumns(before.tables.get(then.name)),
            describedColumns(after.tables.get(now.name)),
            tracker.columnNames(then.written),
          )
        : [];
    const lines = [
      ...(from === to ? [] : [`${labelOf(then)} renamed to ${now.written}`]),
      ...columns,
    ];
    return lines.length > 0 || meaningOf(then) === meaningOf(now)
      ? lines
      : `${labelOf(now)} changed`;
  });
}

/**
 * Like `schemaDifference`, but also names each constraint and option that a table loses or gains. No pragma describes all
 * of them, so they are taken from the table's definition.
 */
export function exactDifference(before: Catalog, after: Catalog, tracker: TableTracker): string[] {
  const clauses = [...before.userTables.values()].flatMap((then) => {
    const now = tableAfter(then, after, tracker.tableNames);
    if (now === undefined || now.definition === then.definition) return [];
    const [was, is] = [before.tables.get(then.name), after.tables.get(now.name)];
    const [old, current] = [clausesOf(then, was, is), clausesOf(now, is, was)];
    const only = (these: Clauses, others: Clauses): string[] =>
      [...these].flatMap(([key, text]) => (others.has(key) ? [] : text));
    return [
      ...only(old, current).map((text) => `table ${then.written} loses \`${text}\``),
      ...only(current, old).map((text) => `table ${then.written} gets \`${text}\``),
    ];
  });
  return [...schemaDifference(before, after, tracker), ...clauses];
}

/** SQL as it is written, by its `spelling`. */
type Clauses = ReadonlyMap<string, string>;

/** Returns a table's constraints and options, and the definitions of the columns that it has in the `other` schema too. */
function clausesOf({ definition }: SchemaObject, own?: Table, other?: Table): Clauses {
  const words = wordsOf(definition);
  const open = find(words, ['(']);
  const columns = [...(own?.columns.keys() ?? [])];
  const parts = partsIn(words, open).filter((_, at) => {
    return at >= columns.length || other?.columns.has(columns[at]);
  });
  const options = words.slice(findOutside(words, [')'], open + 1) + 1);
  const textOf = (part: readonly Word[]): string =>
    definition.slice(part[0].start, part.at(-1)?.end);
  return new Map(
    [...parts, options].flatMap((part) =>
      part.length === 0 ? [] : [[spelling(part), textOf(part)]],
    ),
  );
}

function labelOf({ type, written, writtenTable }: SchemaObject): string {
  return `${type} ${written}${type === 'index' || type === 'trigger' ? ` on ${writtenTable}` : ''}`;
}

/** Returns the type and constraints of each column, by its name as it is written. */
function describedColumns(table: Table | undefined): ReadonlyMap<string, string> {
  const describe = (name: string, { type, isNotNull, fallback, formula }: Column): string => {
    const parts = [
      type,
      isNotNull && 'not null',
      fallback && `default ${fallback}`,
      table?.primaryKey.includes(name) && 'primary key',
      formula && 'generated',
    ];
    return parts.filter(Boolean).join(' ');
  };
  return new Map(
    [...(table?.columns ?? [])].map(([name, each]) => [each.written, describe(name, each)]),
  );
}

function columnChanges(
  table: string,
  then: ReadonlyMap<string, string>,
  now: ReadonlyMap<string, string>,
  newNames: NewNames,
): string[] {
  const column = (name: string | undefined): string => `column ${table}.${name}`;
  return pairNames(then.keys(), now.keys(), newNames).flatMap(({ from, to }) => {
    if (to === undefined) return `${column(from)} dropped`;
    const definition = now.get(to);
    if (from === undefined) return `${column(to)} added${definition && ` (${definition})`}`;
    const old = then.get(from);
    const change = `${column(to)} changed: ${old || 'no type'} → ${definition || 'no type'}`;
    return [
      ...(from === to ? [] : [`${column(from)} renamed to ${to}`]),
      ...(old === definition ? [] : [change]),
    ];
  });
}

function keyOf(type: string, name: string): string {
  return `${type} ${foldCase(name)}`;
}

/** One object before and after a migration. A side is undefined if the object was added or dropped. */
export interface Pair {
  readonly from: string | undefined;
  readonly to: string | undefined;
}

/**
 * Pairs the names from before a migration with those after it, the dropped ones first. An object that was not renamed is
 * paired by its name, so that a table that was rebuilt counts as changed.
 */
export function pairNames(
  before: Iterable<string>,
  after: Iterable<string>,
  newNames: NewNames = new Map(),
): Pair[] {
  const [unpaired, current] = [new Set(before), new Set(after)];
  const oldNames = new Map<string, string>();
  for (const [from, to] of newNames) {
    if (current.has(to) && unpaired.delete(from)) oldNames.set(to, from);
  }
  for (const name of current) {
    if (!oldNames.has(name) && unpaired.delete(name)) oldNames.set(name, name);
  }
  return [
    ...[...unpaired].map((from) => ({ from, to: undefined })),
    ...[...current].map((to) => ({ from: oldNames.get(to), to })),
  ];
}
