import type { NeedlessRebuild } from '../../../common/migration-rules/index.ts';
import {
  find,
  foldCase,
  isAt,
  namesIn,
  partsIn,
  quoteIdentifier,
  sameName,
  type Word,
  wordsOf,
} from '../../../common/sql/index.ts';
import { type Catalog, isSameDefinition, type SchemaObject } from './catalog.ts';
import type { RunningMigration } from './context.ts';
import { spelling } from './generated-columns.ts';
import { RowEffects } from './judgement/row-effects.ts';

/** A CREATE TABLE statement, in which each foreign key of one column has become a part of that column. */
interface Layout {
  /** The SQL of each column, on one line, by its folded name. */
  readonly columns: ReadonlyMap<string, string>;
  /** The spelling of the other constraints, and of the table's options. */
  readonly rest: string;
}

/** Finds the rebuilds that do nothing but add columns. Lint asks SQLite whether ADD COLUMN accepts these. */
export class NeedlessRebuilds {
  readonly #migration: RunningMigration;
  readonly #rows: RowEffects;

  constructor(migration: RunningMigration) {
    this.#migration = migration;
    this.#rows = new RowEffects(migration.sql, migration.before, migration.tracker);
  }

  /** Call this before each statement. */
  inspect(statement: string): void {
    this.#rows.inspect(statement);
  }

  /** Call this after the last statement. */
  found(after: Catalog): NeedlessRebuild[] {
    const { before, tracker, script } = this.#migration;
    const subjects = [...this.#rows.objections()].flatMap((each) => each.subjects ?? []);
    return (script?.rebuilds ?? []).flatMap(({ table }) => {
      const [old, now] = [before, after].map(({ userTables }) => userTables.get(table));
      if (old?.storage !== 'table' || now?.storage !== 'table') return [];
      const replaced = tracker.successor(old.written)?.replaced?.table;
      const isRebuiltOnce = replaced !== undefined && replaced.replaced === undefined;
      const isPlainCopy = !subjects.some(({ name }) => sameName(name, table));
      if (!isRebuiltOnce || !isPlainCopy || !keepsObjects(table, before, after)) return [];
      return additions(now.written, layoutOf(old, before), layoutOf(now, after)) ?? [];
    });
  }
}

/** Whether the table has all of its indexes and triggers again. */
function keepsObjects(name: string, before: Catalog, after: Catalog): boolean {
  return before.objects.every((object) => {
    if (object.table !== name || object.type === 'table') return true;
    const successor = after.find(object);
    return successor !== undefined && isSameDefinition(object, successor);
  });
}

/** Returns undefined unless `now` differs from `old` in new columns, and otherwise at most in their order. */
function additions(table: string, old: Layout, now: Layout): NeedlessRebuild | undefined {
  const isKept = ([name, definition]: readonly [string, string]): boolean =>
    spelling(wordsOf(definition)) === spelling(wordsOf(now.columns.get(name) ?? ''));
  const added = [...now.columns].filter(([name]) => !old.columns.has(name));
  if (added.length === 0 || old.rest !== now.rest || !old.columns.entries().every(isKept))
    return undefined;
  const order = [...old.columns.keys(), ...added.map(([name]) => name)];
  return {
    table,
    statements: added.map(([, sql]) => `ALTER TABLE ${quoteIdentifier(table)} ADD COLUMN ${sql}`),
    isOrderSame: now.columns.keys().every((name, at) => name === order[at]),
  };
}

function layoutOf({ name, definition }: SchemaObject, { tables }: Catalog): Layout {
  const words = wordsOf(definition);
  const parts = partsIn(words, find(words, ['(']));
  const constraints = parts.splice(tables.get(name)?.columns.size ?? 0);
  const sqlOf = (part: readonly Word[]): string => oneLine(definition, part);
  const columns = new Map(parts.map((part) => [foldCase(part[0].written), sqlOf(part)]));
  const rest: string[] = [];
  for (const part of constraints) {
    const key = isAt(part, 0, 'constraint') ? 2 : 0;
    const [column, more] = isAt(part, key, 'foreign', 'key') ? namesIn(part, key + 2) : [];
    if (column === undefined || more !== undefined) rest.push(spelling(part));
    else {
      const clause = [...part.slice(0, key), ...part.slice(find(part, ['references']))];
      columns.set(column, `${columns.get(column)} ${sqlOf(clause)}`);
    }
  }
  const options = words.slice(words.findLastIndex((_, at) => isAt(words, at, ')')));
  return { columns, rest: [...rest.sort(), spelling(options)].join() };
}

/** Returns the SQL of `words` without comments and line breaks between them. */
function oneLine(sql: string, words: readonly Word[]): string {
  const pieces = words.map(({ start, end }, at) => {
    const gap = at > 0 && words[at - 1].end < start ? ' ' : '';
    return gap + sql.slice(start, end);
  });
  return pieces.join('');
}
