import {
  foldCase,
  isVectorDefinition,
  quoteIdentifier,
  type Rename,
  sameName,
  undoRename,
  wordsOf,
} from '../../../../common/sql/index.ts';
import {
  executeUnchecked,
  type InternalSql,
  inSavepoint,
  isSqlError,
  undoingStatements,
} from '../../../engine/index.ts';
import type { Catalog } from '../catalog.ts';
import type { TableTracker } from '../table-tracker.ts';

/** Describes a rename whose old name now belongs to another table, or to another column of the same table. */
export function whyReused(renames: readonly Rename[], now: Catalog): string | undefined {
  const reused = renames.find(({ table, from, to }) => {
    const names = table === undefined ? now.userTables : now.tables.get(foldCase(table))?.columns;
    return !sameName(from, to) && names?.has(foldCase(from));
  });
  return reused && `the old name ${reused.from} now belongs to another table or column`;
}

/**
 * Returns the words of each view and trigger. A rename changes their meaning if it lets a name in a subquery refer to
 * another table, and undoing it then gives other words. Quotes are left out, because ALTER TABLE adds and changes them.
 */
export function viewAndTriggerWords({ objects }: Catalog): Map<string, string> {
  const all = objects.filter(({ type }) => type === 'view' || type === 'trigger');
  return new Map(
    all.map(({ type, written, definition }) => [`${type} ${written}`, plainWords(definition)]),
  );
}

/** Returns the words of each vector index, by its name. */
export function vectorIndexWords({ objects }: Catalog): Map<string, string> {
  const all = objects.filter(
    ({ type, definition }) => type === 'index' && isVectorDefinition(definition),
  );
  return new Map(all.map(({ written, definition }) => [written, plainWords(definition)]));
}

function plainWords(text: string): string {
  return JSON.stringify(wordsOf(text).map(({ written }) => foldCase(written)));
}

/** The columns of each view and virtual table; undefined for one that cannot be read. */
export type DerivedColumns = ReadonlyMap<string, readonly string[] | undefined>;

export function derivedColumns(sql: InternalSql, { objects }: Catalog): DerivedColumns {
  const all = objects.filter(({ type, storage }) => type === 'view' || storage === 'virtual');
  return new Map(all.map(({ written, type }) => [written, readableColumns(sql, written, type)]));
}

/** Returns the columns of a view or virtual table; undefined if it cannot be read. */
export function readableColumns(
  sql: InternalSql,
  name: string,
  type: string,
): readonly string[] | undefined {
  try {
    // A full-text index notices only when it is read that its content table lacks a column.
    if (type === 'table') sql.rows(`select * from main.${quoteIdentifier(name)} limit 1`);
    return sql.texts`select name from pragma_table_info(${name}, 'main')`.flat();
  } catch (error) {
    if (isSqlError(error)) return undefined;
    throw error;
  }
}

/** Returns a view or virtual table that could be read before, and cannot be read any more. */
export function firstUnreadable(before: DerivedColumns, after: DerivedColumns): string | undefined {
  return [...after].find(([name, columns]) => !columns && before.get(name))?.[0];
}

/** SQLite renames nothing in the arguments of a virtual table, such as `content=`. */
export function whyUnreadable(
  withNewNames: DerivedColumns,
  withOldNames: DerivedColumns,
): string | undefined {
  const name = firstUnreadable(withNewNames, withOldNames);
  return name && `the virtual table ${name} reads a renamed table or column`;
}

/** Undoes renames in a transaction that never reaches the log. Throws SQLite's error if that is impossible. */
export function undoRenames({ connection }: InternalSql, undone: readonly Rename[]): void {
  executeUnchecked(connection, undoingStatements(connection, undone).join(';\n'));
}

/** Repeats renames that `undoRenames` has undone. */
export function redoRenames(
  sql: InternalSql,
  undone: readonly Rename[],
  tracker: TableTracker,
): void {
  for (const { table, from, to } of undone.toReversed()) {
    const statement = undoRename({ table, from: to, to: from });
    tracker.follow(statement, () => executeUnchecked(sql.connection, statement));
  }
}

/** Runs `look` while the open transaction has the names from before some renames. */
export function withOldNames<T>(sql: InternalSql, undone: readonly Rename[], look: () => T): T {
  if (undone.length === 0) return look();
  return inSavepoint(sql, () => {
    undoRenames(sql, undone);
    return look();
  });
}
