import { failureOf, QuorateError, SQLITE } from '../../../../common/base/index.ts';
import { namesOf, RESERVED_PREFIX } from '../../../../common/migration-rules/index.ts';
import {
  changeOf,
  firstKeyword,
  foldCase,
  fts5Option,
  insertTarget,
  isAt,
  nameAt,
  plainIdentifier,
  quoteIdentifier,
  wordsOf,
} from '../../../../common/sql/index.ts';
import { type InternalSql, orSqlError } from '../../../engine/index.ts';
import { type Catalog, columnsOf, readCatalog } from '../catalog.ts';
import type { RunningMigration } from '../context.ts';
import { executePrivileged } from '../foreign-keys/actions.ts';
import { accessRequests } from '../judgement/compile.ts';
import { LENIENT_REMEDY } from '../query.ts';
import type { MigrationCheck } from './check.ts';
import { canRebuild, type RowidIndex, rowidIndexesOf } from './rowid-indexes.ts';

/** Only this much of an indexed value is saved, with its length, because it may be a whole document. */
const SAVED_CHARACTERS = 64;
/** The identity for a table that has lost the columns of all others. Any row under a new number may then be a missing one. */
const ANY_ROW = "''";
const HAS_VIRTUAL_TABLE = "select 1 from main.sqlite_schema where type = 'table' and rootpage = 0";
const COPY_ROWIDS =
  'To keep them, add rowid to both column lists of the INSERT … SELECT that copies the rows. ' +
  'If you cannot, fill the index again, which keeps the migration from running online';

interface Snapshot extends RowidIndex {
  /** A temporary table with each row's number, and its value of each of the `identities`. */
  readonly saved: string;
  /**
   * Expressions by which a row is recognized: its primary key, and its indexed values. A rebuild may change either. The last
   * one is `ANY_ROW`.
   */
  readonly identities: readonly string[];
  /** A query for the numbers that the index has. */
  readonly indexed: string;
  readonly mayBePartial: boolean;
}

export function movedRowids({
  sql,
  before,
  options,
  isOnline,
}: RunningMigration): MigrationCheck | undefined {
  // An online migration keeps the rowids.
  return isOnline || options.lenient ? undefined : new MovedRowids(sql, before);
}

/**
 * Notices if a migration renumbers rows under a full-text index or an R*Tree. A copy closes the gaps that deleted rows
 * have left, unless an INTEGER PRIMARY KEY holds the rowids:
 *
 *     before   2 banana, 3 cherry
 *     after    1 banana, 2 cherry     The index still says that "banana" is in row 2.
 */
class MovedRowids implements MigrationCheck {
  readonly #sql: InternalSql;
  readonly #before: Catalog;
  /** By the name of the index. */
  readonly #snapshots = new Map<string, Snapshot>();
  #taken = 0;

  constructor(sql: InternalSql, before: Catalog) {
    this.#sql = sql;
    this.#before = before;
  }

  prepareFor(statement: string): void {
    const sql = this.#sql;
    if (this.#snapshots.size > 0) this.#snapshots.delete(resetIndex(statement) ?? '');
    const table = vacatedTable(statement);
    if (table === undefined || !sql.has(HAS_VIRTUAL_TABLE)) return;
    this.#snapshots.delete(table);
    const now = readCatalog(sql, new Set());
    // A DELETE whose triggers write to the index takes the old numbers out of it.
    const requests =
      firstKeyword(statement) === 'DELETE' ? accessRequests(sql.connection, statement) : [];
    const maintained = requests.map(({ first = '' }) => foldCase(first));
    for (const each of rowidIndexesOf(table, now, this.#before)) {
      const { name } = each.index;
      if (this.#snapshots.has(name) || maintained.includes(name)) continue;
      // This fails if the index cannot read its content even now.
      orSqlError(() => this.#save(each, now));
    }
  }

  /** Throws MIGRATION_FAILED. */
  check(): void {
    const refusals = [...this.#snapshots.values()]
      .filter((each) => this.#hasMoved(each) && !this.#matchesContent(each))
      .map((each) => refusalOf(each, this.#sql));
    if (refusals.length === 0) return;
    throw new QuorateError('MIGRATION_FAILED', [...refusals, LENIENT_REMEDY].join('. '));
  }

  #save(found: RowidIndex, now: Catalog): void {
    const sql = this.#sql;
    const { index, source, key } = found;
    const saved = `temp.${RESERVED_PREFIX}rowids_${this.#taken++}`;
    const list = [`${index.name}_docsize`, `${index.name}_rowid`].find(
      (name) => now.find({ type: 'table', name })?.storage === 'shadow',
    );
    const indexed = `select rowid from ${list === undefined ? saved : `main.${quoteIdentifier(list)}`}`;
    const identities = identitiesOf(sql, found, now);
    const id = `live.${quoteIdentifier(key)}`;
    executePrivileged(
      sql,
      `create table ${saved} (id integer primary key, ${identities.map((_, i) => `identity${i}`).join(', ')});
      insert or ignore into ${saved} select ${id}, ${identities.join(', ')}
        from main.${quoteIdentifier(source)} as live where typeof(${id}) = 'integer'`,
    );
    if (!sql.has(`${indexed} limit 1`)) return;
    const mayBePartial =
      list === undefined || sql.has(`select 1 from ${saved} where id not in (${indexed}) limit 1`);
    this.#snapshots.set(index.name, { ...found, saved, identities, indexed, mayBePartial });
  }

  /** Whether a row has left its number and has appeared under another one, and the index has either number. */
  #hasMoved({ source, key, saved, identities, indexed }: Snapshot): boolean {
    const live = `main.${quoteIdentifier(source)} as live`;
    const id = `live.${quoteIdentifier(key)}`;
    const answers = identities.map((identity, i) => {
      const stays = `${id} = saved.id and ${identity} = saved.identity${i}`;
      const arrived = `select ${identity} from ${live} where not exists (select 1 from ${saved} as saved where ${stays})`;
      const moved = `select 1 from ${saved} as saved where case
        when exists (select 1 from ${live} where ${stays}) then false
        when saved.id in (${indexed}) then saved.identity${i} in (${arrived})
        else saved.identity${i} in (${arrived} and ${id} in (${indexed})) end limit 1`;
      // The query fails if the table, or a column of this identity, is gone.
      return orSqlError(() => this.#sql.has(moved));
    });
    const known = answers.slice(0, -1).filter((each) => typeof each === 'boolean');
    return known.length > 0 ? known.includes(true) : answers.at(-1) === true;
  }

  /** A function may have passed the command 'rebuild' as a parameter. */
  #matchesContent({ index, isExternal }: Snapshot): boolean {
    if (!isExternal) return false;
    const name = quoteIdentifier(index.written);
    try {
      // SQLite cannot run this check if the content lacks a column of the index, as when a trigger computes it.
      const outcome = orSqlError(() =>
        this.#sql.rows(`insert into main.${name} (${name}, rank) values ('integrity-check', 1)`),
      );
      return !(outcome instanceof QuorateError);
    } catch (error) {
      if (failureOf(error).rawCode === SQLITE.CORRUPT_VTAB) return false;
      throw error;
    }
  }
}

/** Returns the table or view that a statement drops, renames or empties. */
export function vacatedTable(statement: string): string | undefined {
  if (!['DROP', 'ALTER', 'DELETE'].includes(firstKeyword(statement))) return undefined;
  const words = wordsOf(statement);
  if (isAt(words, 0, 'drop', 'view')) return nameAt(words, 2).name;
  const change = changeOf(words);
  if (change.kind === 'delete') return change.where ? undefined : change.table;
  return change.kind === 'drop-table' || change.kind === 'rename-table' ? change.table : undefined;
}

/** Returns the FTS5 table that a statement gives one of the commands which discard all its entries. */
function resetIndex(statement: string): string | undefined {
  const { table = '', columns = [] } = insertTarget(statement) ?? {};
  if (![...columns].includes(table)) return undefined;
  return namesOf(statement).some((word) => word === 'rebuild' || word === 'delete-all')
    ? table
    : undefined;
}

function identitiesOf(sql: InternalSql, { index, source }: RowidIndex, now: Catalog): string[] {
  const all = columnsOf(sql, source);
  const indexed = sql.texts`select name from pragma_table_info(${index.written}, 'main')`
    .flat()
    .map(foldCase);
  const shared = all.filter((column) => indexed.includes(column));
  // Both compare strings, since the rebuild may change a column's type.
  const key = (now.tables.get(foldCase(source))?.primaryKey ?? []).map(
    (column) => `quote(live.${quoteIdentifier(column)} || '')`,
  );
  const values = (shared.length > 0 ? shared : all).map((column) => {
    const value = `live.${quoteIdentifier(column)}`;
    return `quote(length(${value}) || ' ' || substr(${value}, 1, ${SAVED_CHARACTERS}))`;
  });
  const known = [key, values].flatMap((parts) => (parts.length === 0 ? [] : parts.join(' || ')));
  return [...known, ANY_ROW];
}

function refusalOf({ index, source, mayBePartial }: Snapshot, sql: InternalSql): string {
  const name = plainIdentifier(index.written);
  const command = (word: string): string => `INSERT INTO ${name}(${name}) VALUES('${word}')`;
  const cause = `the migration gives rows of ${source} other rowids, so the index ${index.written} would find the wrong rows`;
  const advice = `${cause}. ${COPY_ROWIDS}. At its end, add`;
  const clear =
    fts5Option(index.definition, 'content') === undefined
      ? `DELETE FROM ${name}`
      : command('delete-all');
  const refill = `${clear}; and then an INSERT … SELECT of the rows that belong in the index`;
  if (!canRebuild(sql, index)) return `${advice} ${refill}`;
  const rebuild = `${advice} ${command('rebuild')}`;
  return mayBePartial
    ? `${rebuild}; that makes all rows searchable, also any that the index leaves out now. To keep those out, instead add ${refill}`
    : rebuild;
}
