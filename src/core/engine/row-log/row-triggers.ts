import { NOW_MS, quoteIdentifier, quoteText, ROW_LOG } from '../../../common/sql/index.ts';
import { ACTION, type AuthorizerRequest } from '../authorizer.ts';
import { NestedQuery, type RawConnection } from '../nested-query.ts';
import { VALUE_BYTES } from './row-encoding.ts';
import { ENTRY_BYTES, LOG_BYTES } from './row-entries.ts';

/*
 * Every logged table has triggers in the schema, although Quorate logs rows with the pre-update hook and compiles
 * the triggers' work away. They are stored for three reasons:
 *
 * - A C leader, or plain SQLite with a backup, runs them, and so keeps the log going.
 * - They show the authorizer which statements can reach a logged table, through whichever triggers and foreign keys.
 * - SQLite empties a table without triggers in one step, and does not report its rows.
 */

/** Maximum number of old entries that a trigger deletes from the log each time it adds one. */
const FORGOTTEN_AT_ONCE = 8;
/** Maximum number of arguments of an SQL function. */
const ARGUMENTS_MAX = 100;

const TRIGGERS = `select json_array(name, tbl_name) from main.sqlite_schema
  where type = 'trigger' and (name glob '${ROW_LOG}_before_*' or name glob '${ROW_LOG}_after_*') order by rowid`;
const COLUMNS = "select name from pragma_table_xinfo(?, 'main') where hidden <> 1 order by cid";
/** Query for a table's unique keys, each as a JSON list of columns in SQL. The primary key comes first. */
const KEYS = `
  select json_group_array(printf('"%w"', name)) from pragma_table_xinfo(?1, 'main')
  where pk and not exists (select 1 from pragma_index_list(?1, 'main') where origin = 'pk') having count(*) > 0
  union all select columns from (
    select json_group_array(printf('"%w" collate %s', x.name, x.coll)) as columns, l.origin = 'pk' as first
    from pragma_index_list(?1, 'main') as l join pragma_index_xinfo(l.name, 'main') as x
    where l."unique" and x.key group by l.name having count(x.name) = count(*) order by 2 desc)`;

/**
 * Whether the authorizer is asked about the work of one of these triggers. If it answers SQLITE_IGNORE, SQLite leaves out
 * the trigger's INSERTs, reads NULL for `offset` so that no old entry is deleted, and writes no page to empty the table
 * of replaced rows.
 */
export function isTriggerWork({ action, first, second, source }: AuthorizerRequest): boolean {
  if (source?.startsWith(`${ROW_LOG}_`) !== true) return false;
  if (first !== ROW_LOG && first !== `${ROW_LOG}_replaced`) return false;
  if (action === ACTION.READ) return second === 'offset';
  return action === ACTION.INSERT || action === ACTION.DELETE;
}

/**
 * Returns the SQL of the triggers for a logged table. SQLite fires the newest triggers first, so a change made by a
 * user's trigger is logged after the change that caused it. Throws SqlError.
 */
export function triggersOf(connection: RawConnection, table: string): string[] {
  const columns = NestedQuery.texts(connection, COLUMNS, table);
  const keys = NestedQuery.texts(connection, KEYS, table).map((key) => JSON.parse(key) as string[]);
  const trigger = (when: string, event: string, body: string): string =>
    triggerOf(`${ROW_LOG}_${when}_${event}_${table}`, `${when} ${event}`, table, body);
  const facts = `${quoteText(table)}, ${quoteText(JSON.stringify(columns))}`;
  // `offset >= 0` is always true. Where `offset` reads as NULL, it ends the DELETE before its subqueries run.
  const entry = (old: string, fresh: string): string => `
    insert into ${ROW_LOG} select max(ifnull(max(number), 0) + 1, ${NOW_MS} * 1000),
      ifnull(offset + ${ENTRY_BYTES} + ifnull(length(old), 0) + ifnull(length(new), 0), 0), ${facts}, ${old}, ${fresh} from ${ROW_LOG};
    delete from ${ROW_LOG} where number in (select number from ${ROW_LOG} order by number limit ${FORGOTTEN_AT_ONCE})
      and offset >= 0 and offset < (select offset from ${ROW_LOG} order by number desc limit 1) - ${LOG_BYTES};`;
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

/**
 * Returns statements that replace the triggers by ones that name no column, and still show the authorizer the logged
 * tables. They log nothing, so they are only for a schema that is never committed. ALTER TABLE … RENAME takes a time
 * that is quadratic in the length of each trigger, and these name every column eight times. Throws SqlError.
 */
export function shortenedTriggers(connection: RawConnection): string[] {
  return NestedQuery.texts(connection, TRIGGERS).flatMap((row) => {
    const [name, table] = JSON.parse(row) as [string, string];
    const [when, event] = name.slice(`${ROW_LOG}_`.length).split('_');
    const body = `insert into ${ROW_LOG} (number) values (null);`;
    return [
      `drop trigger main.${quoteIdentifier(name)}`,
      triggerOf(name, `${when} ${event}`, table, body),
    ];
  });
}

function triggerOf(name: string, event: string, table: string, body: string): string {
  // Without `main`, a temporary table of the same name would get the trigger. SQLite does not store this prefix.
  return `create trigger main.${quoteIdentifier(name)} ${event}
     on ${quoteIdentifier(table)} begin ${body} end`;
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
