import type { SchemaScript } from '../../../../common/migration-rules/index.ts';
import { find, type Rename, wordsOf } from '../../../../common/sql/index.ts';
import { isSqlError } from '../../../engine/index.ts';
import type { SchemaSql } from '../sql.ts';
import {
  derivedColumns,
  firstUnreadable,
  isReused,
  type NamedTable,
  namedTables,
  renamesBetween,
  viewAndTriggerWords,
  whyUnreadable,
  withOldNames,
} from './schema-names.ts';

/** The renames of a migration, or the reason why older code cannot be shown the names from before it. */
export type OwnRenames = { readonly renames: readonly Rename[] } | { readonly refusal: string };

/**
 * Reads the schema before a migration that renames. Call the returned function after the migration's statements. It
 * finds out what was renamed, and checks that undoing it gives older code exactly the schema that it knows.
 */
export function watchOwnRenames(
  sql: SchemaSql,
  script: SchemaScript,
  earlierClient: string | undefined,
): () => OwnRenames {
  const tablesBefore = namedTables(sql);
  const wordsBefore = viewAndTriggerWords(sql);
  const columnsBefore = derivedColumns(sql);
  const changedByUndoing = (): string | undefined => {
    const [words, columns] = [viewAndTriggerWords(sql), derivedColumns(sql)];
    for (const [object, before] of wordsBefore) {
      if (words.get(object) !== before)
        return `${object} already uses the new name for something else`;
    }
    for (const [name, before = []] of columnsBefore) {
      const lacking = before.find((column) => !columns.get(name)?.includes(column));
      if (lacking !== undefined) return `${name} would no longer have its column ${lacking}`;
    }
    return undefined;
  };
  return () => {
    if (script.legacyAlterTable) return { refusal: 'the migration sets PRAGMA legacy_alter_table' };
    const tables = namedTables(sql);
    const renames = renamesBetween(tablesBefore, tables);
    if (renames === undefined) return { refusal: 'the migration drops a table or column' };
    if (earlierClient !== undefined && renames.some(({ table }) => table === undefined)) {
      return {
        refusal: `${earlierClient} may use an earlier version of Quorate, whose change feeds do not follow a renamed table`,
      };
    }
    const columnsAfter = derivedColumns(sql);
    const broken = firstUnreadable(columnsBefore, columnsAfter);
    try {
      const refusal =
        renames.map((each) => refusalOf(sql, each, [...tables.values()])).find(Boolean) ??
        (broken && `the virtual table ${broken} reads the old name, and must be recreated`) ??
        withOldNames(sql, renames, () => changedByUndoing() ?? whyUnreadable(sql, columnsAfter));
      return refusal === undefined ? { renames } : { refusal };
    } catch (error) {
      if (!isSqlError(error)) throw error;
      return { refusal: `the old names cannot be restored: ${error.message}` };
    }
  };
}

function refusalOf(
  sql: SchemaSql,
  rename: Rename,
  tables: readonly NamedTable[],
): string | undefined {
  const { table, from, to } = rename;
  // A caller that declares nothing, or a node of an earlier version, would silently get the wrong data.
  if (isReused(rename, tables))
    return `the old name ${from} now belongs to another table or column`;
  const definitions = sql.texts`select sql from main.sqlite_schema
    where tbl_name = ${table ?? to} and type in ('table', 'index') and sql is not null`;
  const hasVectorIndex = definitions.some(([definition]) => {
    return find(wordsOf(definition), ['libsql_vector_idx']) >= 0;
  });
  return hasVectorIndex ? `${table ?? from} has a vector index` : undefined;
}
