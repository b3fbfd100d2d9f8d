import { QuorateError, SQLITE } from '../../../../common/base/index.ts';
import { CHANGE_PREFIX, isInternalName } from '../../../../common/migration-rules/index.ts';
import { quoteIdentifier } from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import {
  type LostRenames,
  lostRenames,
  olderReleases,
  SchemaStore,
  servedRenames,
} from '../../../schema/index.ts';
import { copyRows } from './copy-rows.ts';
import { indexesToRebuild, rebuildIndex } from './full-text-indexes.ts';

/** A number of rows of one table. */
interface TableRows {
  readonly table: string;
  readonly rows: number;
}

export interface RestoredTables {
  readonly tables: readonly TableRows[];
  /** Rows of the restored tables, and of tables that refer to them, whose foreign keys now find no parent. */
  readonly dangling: readonly TableRows[];
  /** The full-text indexes that were rebuilt. */
  readonly rebuilt: readonly string[];
}

interface SourceTable {
  readonly name: string;
  readonly sql: string;
  readonly isVirtual: boolean;
}

/**
 * Replaces tables of `target` with those of `source`, inside the caller's transaction, which must have foreign keys
 * off. No trigger fires, and no other table changes, apart from their full-text indexes.
 * Throws NO_SUCH_TABLE, SCHEMA_UNUSABLE and SQLite's errors.
 */
export function restoreTables(
  source: InternalSql,
  target: InternalSql,
  names: readonly string[],
): RestoredTables {
  const found = new Map(names.map((name) => findTable(source, name)).map((one) => [one.name, one]));
  for (const name of found.keys()) {
    refuseColumnChange(
      source,
      name,
      'was in progress in the backup: restore a different point in time',
    );
    refuseColumnChange(target, name, 'is in progress: finish or roll back that migration first');
    refuseView(target, name);
  }
  const rebuilt = indexesToRebuild(source, target, [...found.keys()]);
  const lostBefore = lostOldNames(target)?.lost.length ?? 0;
  const counters = new Map([...found.keys()].map((name) => [name, counterOf(target, name)]));
  // Drop all before creating any, since the name of an index may have moved from one of these tables to another.
  for (const name of found.keys()) target.rows(`drop table if exists ${quoteIdentifier(name)}`);
  const tables = [...found.values()].map(({ name, sql, isVirtual }) => {
    define(target, sql);
    const rows = isVirtual ? copyShadows(source, target, name) : copyRows(source, target, name);
    // New rows must get no id that was used in the source, or in the table that it replaces.
    raiseCounter(target, name, counterOf(source, name));
    raiseCounter(target, name, counters.get(name) ?? 0n);
    return { table: name, rows };
  });
  for (const name of found.keys()) {
    // The triggers of the row log are left out. The engine creates them if the table is logged here.
    for (const [object, sql, type] of dependentsOf(source, name)) {
      if (isInternalName(object)) continue;
      refuseTakenName(target, name, object, type);
      define(target, sql);
    }
  }
  refuseLostNames(target, lostBefore);
  for (const index of rebuilt) rebuildIndex(target, index);
  return { tables, dangling: danglingRows(target, [...found.keys()]), rebuilt };
}

function findTable(source: InternalSql, wanted: string): SourceTable {
  const [[name, type] = []] =
    source.texts`select name, type from pragma_table_list(${wanted}) where schema = 'main'`;
  if (name === undefined || isInternalName(name)) {
    throw noSuchTable(
      `the database to restore from has no table ${wanted}. If the table had already been dropped, restore an earlier point in time`,
    );
  }
  if (type === 'view') throw noSuchTable(`${name} is a view, not a table`);
  if (type === 'shadow') {
    throw noSuchTable(
      `${name} is a shadow table of the virtual table ${ownerOf(name)}: restore ${ownerOf(name)} instead`,
    );
  }
  const [[sql]] =
    source.texts`select sql from sqlite_schema where type = 'table' and name = ${name}`;
  return { name, sql, isVirtual: type === 'virtual' };
}

function noSuchTable(message: string): QuorateError {
  return new QuorateError('NO_SUCH_TABLE', message);
}

/** Returns the name, SQL and type of a table's indexes and triggers, in the order of their creation. */
function dependentsOf(database: InternalSql, table: string): string[][] {
  return database.texts`select name, sql, type from sqlite_schema
    where type in ('index', 'trigger') and tbl_name = ${table} collate nocase and sql is not null order by rowid`;
}

/** A view may have taken the name of a table that was dropped or renamed. */
function refuseView(target: InternalSql, table: string): void {
  const [[type] = []] =
    target.texts`select type from pragma_table_list(${table}) where schema = 'main'`;
  if (type !== 'view') return;
  throw new QuorateError(
    'SCHEMA_UNUSABLE',
    `${table} cannot be restored, because a view now has that name: drop that view first, or restore into a new database with the "as" option (--as)`,
  );
}

/** A table that was renamed keeps the names of its indexes and triggers. */
function refuseTakenName(target: InternalSql, table: string, object: string, type: string): void {
  const [[owner] = []] =
    target.texts`select tbl_name from sqlite_schema where type = ${type} and name = ${object} collate nocase`;
  if (owner === undefined) return;
  throw new QuorateError(
    'SCHEMA_UNUSABLE',
    `${table} cannot be restored, because its ${type} ${object} already exists on ${owner}: drop that ${type} first, or restore into a new database with the "as" option (--as)`,
  );
}

/** The triggers of a column change work together with other objects and with the history of migrations. */
function refuseColumnChange(database: InternalSql, table: string, advice: string): void {
  if (!dependentsOf(database, table).some(([name]) => name.startsWith(CHANGE_PREFIX))) return;
  throw new QuorateError(
    'SCHEMA_UNUSABLE',
    `${table} cannot be restored by itself, because a migration that changes its columns ${advice}`,
  );
}

/** Returns the renames that a running older release lacks, and that cannot be undone for it; undefined = none. */
function lostOldNames(database: InternalSql): LostRenames | undefined {
  if (!SchemaStore.exist(database)) return undefined;
  const running = olderReleases(database);
  const lacked = servedRenames(database).filter(({ namespace, version }) =>
    running.get(namespace)?.some((known) => known < version),
  );
  return lostRenames(database, undefined, [], lacked);
}

/** An older release gets its old names all together or not at all, so it would also lose tables that are not restored. */
function refuseLostNames(target: InternalSql, lostBefore: number): void {
  const found = lostOldNames(target);
  if (found === undefined || found.lost.length <= lostBefore) return;
  const [{ version }] = found.lost;
  throw new QuorateError(
    'SCHEMA_UNUSABLE',
    `the tables to restore do not fit the renames of migration ${version} (${found.why}), so an older release of the application that is still running could not use any renamed table. Restore a point in time after that migration, or stop the older release first, or restore into a new database with the "as" option (--as)`,
  );
}

/** Runs a stored definition, in which another build of SQLite may have accepted strings in double quotes. */
function define({ connection }: InternalSql, sql: string): void {
  // SQLite ignores whatever follows the first statement of a stored definition, so that must not run here either.
  const statement = connection.prepareAsIs(sql, 'names-and-texts');
  try {
    statement?.step();
  } finally {
    statement?.release();
  }
}

/** SQLite names a shadow table after its virtual table, with `_` and one more word. */
function ownerOf(shadow: string): string {
  return shadow.slice(0, shadow.lastIndexOf('_'));
}

/** Fills a new virtual table by copying the tables in which it stores its content. Returns its number of rows. */
function copyShadows(source: InternalSql, target: InternalSql, table: string): number {
  const shadows = source.texts("select name from pragma_table_list where type = 'shadow'").flat();
  const own = shadows.filter((name) => ownerOf(name) === table);
  const copied = target.connection.withWritableShadowTables(() =>
    own.map((name) => {
      target.rows(`delete from ${quoteIdentifier(name)}`);
      return copyRows(source, target, name);
    }),
  );
  // Not every virtual table can be counted, but FTS5 and R*Tree have a shadow table with a row for each of theirs.
  const counted = ['content', 'docsize', 'rowid'].map((word) => own.indexOf(`${table}_${word}`));
  return Math.max(0, ...counted.map((at) => copied[at] ?? 0));
}

/** Returns a table's AUTOINCREMENT counter; 0 = it has none. */
function counterOf(database: InternalSql, table: string): bigint {
  if (!database.has("select 1 from sqlite_schema where name = 'sqlite_sequence'")) return 0n;
  const [counter] =
    database.first`select cast(seq as integer) from sqlite_sequence where name = ${table} collate nocase` ??
    [];
  return typeof counter === 'number' || typeof counter === 'bigint' ? BigInt(counter) : 0n;
}

function raiseCounter(database: InternalSql, table: string, counter: bigint): void {
  if (counter <= counterOf(database, table)) return;
  database.rows`delete from sqlite_sequence where name = ${table}`;
  database.rows`insert into sqlite_sequence values (${table}, ${counter})`;
}

function danglingRows(database: InternalSql, restored: readonly string[]): TableRows[] {
  const names = JSON.stringify(restored);
  const children = database.texts`
    select distinct child.name from sqlite_schema as child, pragma_foreign_key_list(child.name) as key, json_each(${names})
    where child.type = 'table' and child.rootpage > 0 and (value = child.name or value = key."table" collate nocase)`;
  return children.flatMap(([table]) => {
    try {
      // Rows of a table WITHOUT ROWID cannot be told apart here, so each of their violations counts.
      const rows = database.count`
        select count(distinct violation.rowid) + count(*) filter (where violation.rowid is null)
        from pragma_foreign_key_check(${table}) as violation
        where exists (select 1 from json_each(${names}) where value = ${table} or value = violation.parent collate nocase)`;
      return rows === 0 ? [] : [{ table, rows }];
    } catch (error) {
      // SQLite cannot check a foreign key whose parent columns are missing or not unique. That must not prevent a rescue.
      if (!(error instanceof QuorateError) || error.rawCode !== SQLITE.ERROR) throw error;
      return [];
    }
  });
}
