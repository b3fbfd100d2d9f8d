import { type Change, changeOf, foldCase, splitStatements, wordsOf } from '../sql/index.ts';

/**
 * Returns the old names, in lower case, of the tables and columns that a migration's SQL renames. The list is empty if
 * older code evidently cannot keep them, because the SQL also drops a table or column, or reuses one of these names.
 * This only tells whether a migration that is stated to be `expand` needs old names, which its manifest
 * must say before it runs. What it really renames, the leader finds out (`schema/migration/table-tracker.ts`).
 */
export function renamedNames(sql: string): readonly string[] {
  if (!foldCase(sql).includes('rename')) return [];
  const created = new Set<string>();
  /** The old name of each table (key 'name') and column (key 'table.name') that has lost it. */
  const freed = new Map<string, string>();
  for (const words of splitStatements(sql).map(wordsOf)) {
    const change = nameChangeOf(changeOf(words));
    if (change === 'drop') return [];
    if (change === undefined) continue;
    const { table, from, to } = change;
    const prefix = table === undefined ? '' : `${table}.`;
    if (freed.has(prefix + to)) return [];
    // Older code does not know the tables that this migration creates, under any name.
    const isOwn = from === undefined || created.has(table ?? from);
    if (!isOwn) freed.set(prefix + from, from);
    else if (table === undefined) created.add(to);
  }
  return [...new Set(freed.values())];
}

/** A statement gives the name `to` to a table or view, or to a column of `table`. `from` is the name that it replaces. */
interface NameChange {
  readonly table?: string;
  readonly from?: string;
  readonly to: string;
}

function nameChangeOf(change: Change): NameChange | 'drop' | undefined {
  switch (change.kind) {
    case 'drop-table':
    case 'drop-column':
    case 'drop-constraint':
      return 'drop';
    case 'create-table':
      return { to: change.table };
    case 'create-view':
      return { to: change.name };
    case 'add-column':
      return { table: change.table, to: change.column };
    case 'rename-table':
      return { from: change.table, to: change.to };
    case 'rename-column':
      return { table: change.table, from: change.column, to: change.to };
    default:
      return undefined;
  }
}
