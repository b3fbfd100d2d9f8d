import { changeOf, foldCase, isAt, nameAt, wordsOf } from '../../../../common/sql/index.ts';
import { keyOf } from '../judgement/schema-steps.ts';

/**
 * What some statements name, by `keyOf` and `columnKey`. The schemas before and after them do not show that something was
 * dropped and created again with the same definition.
 */
export interface NamedObjects {
  /** What they create, add, or give its name by a rename. */
  readonly created: ReadonlySet<string>;
  /** The objects that they drop, and the tables and columns whose names they change. */
  readonly removed: ReadonlySet<string>;
  /** All of these, and what they alter. */
  readonly all: ReadonlySet<string>;
  /** The names of the constraints that they add or drop with ALTER TABLE. */
  readonly constraints: readonly string[];
}

export function columnKey(table: string, column: string): string {
  return `column ${table}.${column}`;
}

export function namedObjects(statements: readonly string[]): NamedObjects {
  const [created, removed, altered] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const constraints: string[] = [];
  const create = (type: string, name: string): unknown => created.add(keyOf({ type, name }));
  for (const words of statements.map(wordsOf)) {
    const change = changeOf(words);
    const subject = keyOf({ type: words[1]?.text, name: nameAt(words, 2).name });
    if (isAt(words, 0, 'drop') || change.kind === 'rename-table') removed.add(subject);
    if (isAt(words, 0, 'alter')) {
      altered.add(subject);
      const names = words.filter((_, at) => isAt(words, at - 1, 'constraint'));
      constraints.push(...names.map(({ written }) => foldCase(written)));
    }
    if ('column' in change) altered.add(columnKey(change.table, change.column));
    if (change.kind === 'rename-column') removed.add(columnKey(change.table, change.column));
    if (change.kind === 'create-table') create('table', change.table);
    else if (change.kind === 'rename-table') create('table', change.to);
    else if (change.kind === 'create-view') create('view', change.name);
    else if (change.kind === 'create-object')
      create(change.object === 'trigger' ? 'trigger' : 'index', change.name);
    else if (change.kind === 'add-column') created.add(columnKey(change.table, change.column));
    else if (change.kind === 'rename-column') created.add(columnKey(change.table, change.to));
  }
  return { created, removed, all: new Set([...created, ...removed, ...altered]), constraints };
}
