import { printable } from '../../common/base/index.ts';
import { changeOf, splitStatements, wordsOf } from '../../common/sql/index.ts';
import { folderError } from './text.ts';
import type { FolderMigration } from './types.ts';

/** Returns the position of the migration that `lenientUntil` names; -1 without that option. Throws MIGRATION_FOLDER. */
export function lastLenient(
  directory: string,
  migrations: readonly { readonly name: string }[],
  lenientUntil: string | undefined,
): number {
  const last = migrations.findIndex(({ name }) => name === lenientUntil);
  if (lenientUntil === undefined || last >= 0) return last;
  const why = `the option lenientUntil names the migration ${printable(lenientUntil)}, which is not in this directory; use a name such as ${printable(migrations.at(-1)?.name ?? '0001_name')}`;
  throw folderError(directory, why);
}

/**
 * Marks a migration that `lenientUntil` covers. It may also lose rows of the tables that it deletes from, drops or
 * rebuilds, as with the rows that an earlier file has seeded. Other tables stay guarded: the tool that first applied
 * the file may have had foreign keys off, so a cascade was perhaps never intended.
 */
export function lenient(migration: FolderMigration): FolderMigration {
  const { sql, options } = migration;
  const { mayLoseRows = [] } = options;
  if (mayLoseRows === true) return { ...migration, isLenient: true };
  const tables = new Set<string>();
  for (const statement of splitStatements(sql)) {
    const change = changeOf(wordsOf(statement));
    if (change.kind === 'delete' || change.kind === 'drop-table') tables.add(change.table);
    // If a recreated table might lose rows, foreign keys would stay on (`runsWithoutForeignKeys`), and so cascade.
    else if (change.kind === 'create-table') tables.delete(change.table);
  }
  const relaxed = { ...options, mayLoseRows: [...mayLoseRows, ...tables] };
  return { ...migration, options: relaxed, isLenient: true };
}
