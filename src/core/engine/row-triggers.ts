import { QuorateError, SQLITE } from '../../common/base/index.ts';
import { LOGGED, NOW_MS, quoteIdentifier, quoteText, ROW_LOG } from '../../common/sql/index.ts';
import type { Execution } from './execution.ts';
import { NestedQuery, SqlError } from './nested-query.ts';

/** Size limit of the table that logs changed rows. Above it, each new entry deletes some of the oldest. */
const LOG_BYTES = 64 * 1024 * 1024;
/** Maximum number of old entries deleted from the log of changed rows each time an entry is added. */
const FORGOTTEN_AT_ONCE = 8;
/** Estimated size of an entry in the log of changed rows, not counting the row's old and new values. */
const ENTRY_BYTES = 100;
/** Column values larger than this are not logged, since the log entry might exceed SQLite's maximum row size. */
const VALUE_BYTES = 1_000_000;
/** Maximum number of arguments of an SQL function. */
const ARGUMENTS_MAX = 100;

const EXISTS = `select 1 from main.sqlite_schema where name = '${ROW_LOG}'`;
const TRIGGERS = `select name from main.sqlite_schema where type = 'trigger' and name glob '${ROW_LOG}_*'`;
const LOGGED_TABLES = `
  select name from main.sqlite_schema where type = 'table' and rootpage > 0
  and '${LOGGED}' || lower(name) in (select lower(name) from main.sqlite_schema where type = 'view')`;
const VIEWS = `select name from main.sqlite_schema where type = 'view' and name glob '${LOGGED}*'`;
const PAGE = 'select rootpage from main.sqlite_schema where name = ?';
const NAME = "select name from main.sqlite_schema where type = 'table' and rootpage = ?";
const COLUMNS = 'select name from pragma_table_xinfo(?) where hidden <> 1 order by cid';
/** Query for a table's unique keys, each as a JSON list of columns in SQL. The primary key comes first. */
const KEYS = `
  select json_group_array(printf('"%w"', name)) from pragma_table_xinfo(?1)
  where pk and not exists (select 1 from pragma_index_list(?1) where origin = 'pk') having count(*) > 0
  union all select columns from (
    select json_group_array(printf('"%w" collate %s', x.name, x.coll)) as columns, l.origin = 'pk' as first
    from pragma_index_list(?1) as l join pragma_index_xinfo(l.name) as x
    where l."unique" and x.key group by l.name having count(x.name) = count(*) order by 2 desc)`;

/**
 * Handles the triggers that log changed rows while a statement changes the schema. SQLite cannot drop a column that a
 * trigger uses, and existing triggers do not include new columns. So the triggers are dropped before the statement and
 * created again afterwards.
 */
export class RowTriggers {
  readonly #execution: Execution;
  readonly #ownsTransaction: boolean;
  /** Names of the tables whose changes are logged, keyed by root page because that survives a rename. */
  readonly #tables = new Map<string, string>();

  /**
   * Drops the triggers that log changed rows, before the statement runs. Returns undefined if the database does not log
   * changed rows. The methods of this class throw QuorateError.
   */
  static before(execution: Execution): RowTriggers | undefined {
    return run(execution, EXISTS).length > 0 ? new RowTriggers(execution) : undefined;
  }

  private constructor(execution: Execution) {
    this.#execution = execution;
    this.#ownsTransaction = execution.library.exports.sqlite3_get_autocommit(execution.db) !== 0;
    if (this.#ownsTransaction) this.#run('begin immediate');
    for (const table of this.#run(LOGGED_TABLES))
      this.#tables.set(this.#run(PAGE, table)[0], table);
    for (const name of this.#run(TRIGGERS)) this.#run(`drop trigger main.${quoteIdentifier(name)}`);
  }

  /** Call this after the statement has succeeded. */
  keep(): void {
    try {
      if (this.#run(EXISTS).length > 0) this.#make();
      // If the statement has dropped the table that logs changed rows, drop the views that mark tables for logging.
      else for (const view of this.#run(VIEWS)) this.#run(`drop view ${quoteIdentifier(view)}`);
      if (this.#ownsTransaction) this.#run('commit');
    } catch (error) {
      if (this.#ownsTransaction) this.restore();
      throw error;
    }
  }

  /** Call this after the statement has failed. */
  restore(): void {
    // If the failure has already rolled the transaction back, the dropped triggers are back and nothing is left to do.
    if (this.#execution.library.exports.sqlite3_get_autocommit(this.#execution.db) !== 0) return;
    if (this.#ownsTransaction) this.#run('rollback');
    else this.#make();
  }

  #make(): void {
    const known = new Set(this.#tables.values());
    for (const [page, table] of this.#tables) {
      const [name = table] = this.#run(NAME, page);
      if (name === table) continue;
      known.add(name);
      this.#run(`create view if not exists ${quoteIdentifier(LOGGED + name)} as select 1`);
      // Update the table's name in the changes already logged, because readers will ask for them under the new name.
      this.#run(`update ${ROW_LOG} set name = ?1 where name = ?2`, name, table);
    }
    for (const table of this.#run(LOGGED_TABLES)) {
      const keys = this.#run(KEYS, table).map((key) => JSON.parse(key) as string[]);
      const triggers = triggersOf(table, this.#run(COLUMNS, table), keys);
      const { definition } = this.#execution.file.hooks;
      const refused = known.has(table) ? undefined : definition?.(triggers[0]);
      if (refused !== undefined) {
        throw new QuorateError('SCHEMA_UNUSABLE', refused, { rawCode: SQLITE.ERROR });
      }
      for (const trigger of triggers) this.#run(trigger);
    }
  }

  #run(sql: string, ...parameters: readonly string[]): string[] {
    return run(this.#execution, sql, ...parameters);
  }
}

/** Returns the first column of a query. */
function run(execution: Execution, sql: string, ...parameters: readonly string[]): string[] {
  try {
    return NestedQuery.texts(execution, sql, ...parameters);
  } catch (error) {
    throw error instanceof SqlError ? execution.errorOf(error.code) : error;
  }
}

/**
 * Returns the SQL of the triggers that log a table's changes. `keys` are its unique keys, the primary key first. SQLite
 * fires the newest triggers first, so a change made by a user's trigger is logged after the change that caused it.
 */
function triggersOf(
  table: string,
  columns: readonly string[],
  keys: readonly (readonly string[])[],
): string[] {
  const trigger = (when: string, event: string, body: string): string =>
    `create trigger ${quoteIdentifier(`${ROW_LOG}_${when}_${event}_${table}`)} ${when} ${event}
     on ${quoteIdentifier(table)} begin ${body} end`;
  const facts = `${quoteText(table)}, ${quoteText(JSON.stringify(columns))}`;
  const entry = (old: string, fresh: string): string => `
    insert into ${ROW_LOG} select max(ifnull(max(number), 0) + 1, ${NOW_MS} * 1000),
      ifnull(offset + ${ENTRY_BYTES} + ifnull(length(old), 0) + ifnull(length(new), 0), 0), ${facts}, ${old}, ${fresh} from ${ROW_LOG};
    delete from ${ROW_LOG} where number in (select number from ${ROW_LOG} order by number limit ${FORGOTTEN_AT_ONCE})
      and offset < (select offset from ${ROW_LOG} order by number desc limit 1) - ${LOG_BYTES};`;
  const [old, fresh] = [rowOf('old', columns), rowOf('new', columns)];
  // REPLACE deletes conflicting rows without firing a trigger. So they are saved before the change and logged after.
  const same = (key: readonly string[], equals: string): string =>
    `(${key.map((column) => `t.${column} ${equals}.${column}`).join(' and ')})`;
  const conflict = keys.map((key) => same(key, '= new')).join(' or ') || 'false';
  const isOther = keys.length === 0 ? 'true' : `not ${same(keys[0], 'is old')}`;
  const before = (condition: string): string => `
    delete from ${ROW_LOG}_replaced;
    insert into ${ROW_LOG}_replaced select ${rowOf('t', columns)} from ${quoteIdentifier(table)} as t where ${condition};`;
  const replaced = `
    insert into ${ROW_LOG} select (select max(ifnull(max(number), 0), ${NOW_MS} * 1000) from ${ROW_LOG}) + rowid,
      ifnull((select offset from ${ROW_LOG} order by number desc limit 1), 0), ${facts}, old, null from ${ROW_LOG}_replaced;`;
  return [
    trigger('before', 'insert', before(conflict)),
    trigger('after', 'insert', replaced + entry('null', fresh)),
    trigger('before', 'update', before(`(${conflict}) and ${isOther}`)),
    trigger('after', 'update', replaced + entry(old, fresh)),
    trigger('after', 'delete', entry(old, 'null')),
  ];
}

/** Builds SQL that encodes a row as JSON arrays: `t` + text, an SQL literal for other types, or `?` if too large. */
function rowOf(row: string, columns: readonly string[]): string {
  const values = columns
    .map((column) => `${row}.${quoteIdentifier(column)}`)
    .map(
      (value) =>
        `iif(octet_length(${value}) > ${VALUE_BYTES}, '?', iif(typeof(${value}) = 'text', 't' || ${value}, quote(${value})))`,
    );
  const parts: string[] = [];
  for (let i = 0; i < values.length; i += ARGUMENTS_MAX) {
    parts.push(`json_array(${values.slice(i, i + ARGUMENTS_MAX).join(', ')})`);
  }
  return parts.join(' || char(10) || ');
}
