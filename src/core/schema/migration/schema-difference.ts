import { must } from '../../../common/base/index.ts';
import {
  canonicalSchema,
  find,
  findOutside,
  partsIn,
  type Word,
  wordsOf,
} from '../../../common/sql/index.ts';
import type { Catalog, Column, SchemaObject, Table } from './catalog.ts';
import { tableAfter } from './checks/row-counts.ts';
import { spelling } from './generated-columns.ts';
import { keyOf } from './judgement/schema-steps.ts';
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
    return new Map(objects.map((each) => [keyOf(each), each]));
  });
  const tableKey = (name: string): string => keyOf({ type: 'table', name });
  const newKeys = new Map(
    [...tracker.tableNames].map(([from, to]) => [tableKey(from), tableKey(to)]),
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
 * Lists the definitions that a schema loses and gets: those of a table's columns, constraints and options one by one, and
 * those of other objects whole. So two changes have the same lines only if they begin and end with the same definitions.
 */
export function exactDifference(before: Catalog, after: Catalog, tracker: TableTracker): string[] {
  const paired = before.objects.map((from) => {
    const isTable = from.type === 'table';
    return { from, to: isTable ? tableAfter(from, after, tracker.tableNames) : after.find(from) };
  });
  const known = new Set(paired.map(({ to }) => to));
  const added = after.objects.flatMap((to) => (known.has(to) ? [] : { from: undefined, to }));
  return [...paired, ...added].flatMap(({ from, to }) => {
    const { storage, written } = must(from ?? to);
    if (storage === 'shadow' || from?.definition === to?.definition) return [];
    const label = storage === 'table' ? `table ${written}` : 'the schema';
    const [old, current] = [clausesOf(from), clausesOf(to)];
    const only = (these: Clauses, others: Clauses, verb: string): string[] =>
      [...these].flatMap(([key, text]) => (others.has(key) ? [] : `${label} ${verb} \`${text}\``));
    return [...only(old, current, 'loses'), ...only(current, old, 'gets')];
  });
}

/** SQL as it is written, by its `spelling`. */
type Clauses = ReadonlyMap<string, string>;

function clausesOf(object: SchemaObject | undefined): Clauses {
  const { definition = '', storage } = object ?? {};
  const parts = splitDefinition(definition, storage);
  const textOf = (part: readonly Word[]): string =>
    definition.slice(part[0].start, part.at(-1)?.end);
  return new Map(
    parts.flatMap((part) => (part.length === 0 ? [] : [[spelling(part), textOf(part)]])),
  );
}

/** Splits a table's definition into its columns, constraints and options. Any other definition stays whole. */
export function splitDefinition(
  definition: string,
  storage: SchemaObject['storage'],
): (readonly Word[])[] {
  const words = wordsOf(definition);
  const open = find(words, ['(']);
  const options = words.slice(findOutside(words, [')'], open + 1) + 1);
  return storage === 'table' ? [...partsIn(words, open), options] : [words];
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
  newNames: NewNames,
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
