import { withDatabaseNamed } from '../../client/index.ts';
import type { Database } from '../../client/public.ts';
import { namesText, QuorateError, shellCommand } from '../../common/base/index.ts';
import {
  classify,
  foldCase,
  fts5ContentOption,
  sameName,
  wordsOf,
} from '../../common/sql/index.ts';
import type { DatabaseFile } from '../files/database-file.ts';
import { openImportedFile } from '../files/imported-file.ts';
import {
  SCHEMA_QUERY,
  type SchemaObject,
  schemaOfFile,
  tryOutSchema,
  userObjects,
} from '../files/unusable-objects.ts';

/** SQLite's errors for a view or trigger that uses a table or column which is not there. */
const MISSING_NAME = /^no such (table|column)|has no column named|columns but \d+ values/;

/** What restoring single tables would do to a live database. */
export interface TablePreview {
  /** Those of the tables that exist now. */
  readonly replaced: readonly string[];
  /** What would be dropped or left inconsistent. */
  readonly warnings: readonly string[];
}

/** Previews the restore of some tables of the SQLite file `path` into the database `target`. Throws TIMEOUT, ABORTED. */
export async function previewTables(
  client: Database,
  target: string,
  path: string,
  tables: readonly string[],
  signal: AbortSignal | undefined,
): Promise<TablePreview> {
  let file: DatabaseFile | undefined;
  try {
    const live = await liveSchema(client, target, signal);
    file = await openImportedFile(target, path, () => undefined);
    const warnings = schemaWarnings(live, schemaOfFile(file), tables);
    return {
      replaced: tablesNamed(live, tables),
      warnings: warnings.map((each) => `warning: in ${target}, ${each}`),
    };
  } catch (error) {
    // A schema that cannot be read must not prevent a rescue. If it does, the restore itself says so.
    if (!(error instanceof QuorateError) || ['ABORTED', 'TIMEOUT'].includes(error.code))
      throw error;
    const warning = `warning: the indexes and triggers of ${target} could not be checked: ${error.message}`;
    return { replaced: tables, warnings: [warning] };
  } finally {
    await file?.close();
  }
}

/** Returns the tables, indexes, views and triggers of the database `target`. */
export async function liveSchema(
  client: Database,
  target: string,
  signal: AbortSignal | undefined,
): Promise<SchemaObject[]> {
  const { rows } = await withDatabaseNamed(client, target, (database) =>
    database.execute(SCHEMA_QUERY, [], { consistency: 'linearizable', signal }),
  );
  return userObjects(rows.map((row) => [0, 1, 2, 3].map((at) => String(row[at]))));
}

function tablesNamed(objects: readonly SchemaObject[], wanted: readonly string[]): string[] {
  return objects
    .filter(({ type, name }) => type === 'table' && wanted.some((each) => sameName(each, name)))
    .map(({ name }) => name);
}

/** Compares the schema of a live database with the one that it would have with some tables of `source`. */
export function schemaWarnings(
  live: readonly SchemaObject[],
  source: readonly SchemaObject[],
  wanted: readonly string[],
): string[] {
  const tables = tablesNamed(source, wanted);
  const isRestored = (table: string): boolean => tables.some((each) => sameName(each, table));
  const restored = source.filter(({ table }) => isRestored(table));
  const replaced = live.filter(({ table }) => isRestored(table));
  const result = [...live.filter(({ table }) => !isRestored(table)), ...restored];
  const [before, after] = [live, result].map((objects) =>
    tryOutSchema(objects, MISSING_NAME, tables),
  );
  const lostColumns = tables.flatMap((table, at) => {
    const isKept = (column: string): boolean =>
      after.columns[at].some((each) => sameName(each, column));
    const lost = before.columns[at].filter((column) => !isKept(column));
    return lost.length === 0
      ? []
      : `the restored table ${table} lacks the columns ${namesText(lost)}, which it has now. Statements that use them will fail`;
  });
  const broken = after.failures.filter((failure) => !before.failures.includes(failure));
  return [
    ...replaced.flatMap((object) => lossOf(object, restored) ?? []),
    ...lostColumns,
    ...broken.map((failure) => `the ${failure} will fail when it is used`),
    ...staleIndexes(result, [...replaced, ...result], isRestored),
  ];
}

/** Describes what happens to an index or trigger of a replaced table; undefined = it comes back as it is. */
function lossOf(
  { type, name, table, sql }: SchemaObject,
  restored: readonly SchemaObject[],
): string | undefined {
  if (type === 'table' || type === 'view') return undefined;
  const earlier = restored.find((each) => each.type === type && sameName(each.name, name));
  if (earlier?.sql === sql) return undefined;
  const fate =
    earlier === undefined
      ? 'will be dropped, because the backup does not have it'
      : 'will get the different definition that it has in the backup';
  return `the ${type} ${name} on ${table} ${fate}. It is now defined as: ${sql.replace(/\s+/g, ' ')}`;
}

/**
 * Finds the virtual tables that a table's triggers fill, where only one of the two is restored. Unless such an index has
 * external content, the leader cannot rebuild it: its rows are data, which the application may have written too.
 */
function staleIndexes(
  result: readonly SchemaObject[],
  all: readonly SchemaObject[],
  isRestored: (table: string) => boolean,
): string[] {
  const tables = result.filter(({ type }) => type === 'table');
  const virtual = tables.filter(
    ({ sql }) => classify(sql).target?.type === 'virtual table' && !fts5ContentOption(sql),
  );
  return virtual.flatMap((index) => {
    const sources = new Set(triggersThatFill(index.name, all).map(({ table }) => foldCase(table)));
    const content = tables.filter((each) => each !== index && sources.has(foldCase(each.name)));
    return content
      .filter(({ name }) => isRestored(name) !== isRestored(index.name))
      .map(({ name }) => {
        const missing = isRestored(name) ? index.name : name;
        return `${index.name} indexes the table ${name}, and will not match its rows, because ${missing} is not restored. Restore both (${shellCommand`--table ${missing}`}), or fill ${index.name} again afterwards`;
      });
  });
}

/** Returns the triggers that mention a virtual table. A trigger too many only costs a warning. */
function triggersThatFill(name: string, all: readonly SchemaObject[]): SchemaObject[] {
  return all.filter(
    ({ type, sql }) =>
      type === 'trigger' && wordsOf(sql).some(({ written }) => sameName(written, name)),
  );
}
