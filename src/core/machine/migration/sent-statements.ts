import { QuorateError } from '../../../common/base/index.ts';
import type { BrokenStatement, SentStatement } from '../../../common/migration-rules/index.ts';
import { insertTarget, wordsIn } from '../../../common/sql/index.ts';
import { ACTION, type AuthorizerQuestion, type Connection } from '../../engine/index.ts';
import type { SchemaSql } from './sql.ts';

/** Effects of a statement, as its compilation shows them. */
interface Meaning {
  readonly columns: readonly string[];
  /** How often the statement refers to each `table.column` for reading, not counting views and triggers. */
  readonly reads: ReadonlyMap<string, number>;
  /** Each `table.column` that the statement sets by UPDATE. */
  readonly sets: ReadonlySet<string>;
  /** Tables into which the statement inserts, and tables from which it deletes. */
  readonly inserts: ReadonlySet<string>;
  readonly deletes: ReadonlySet<string>;
}

/** Facts about the schema, by table and then by the name of a column, key or referring table. */
type Rules = ReadonlyMap<string, ReadonlyMap<string, string>>;

/** Rules of the schema for statements that write rows. All names are in lower case. */
interface Tables {
  /** Per column: 'free' = nullable, 'not null' = NOT NULL but filled by SQLite, 'required' = a value must be given. */
  readonly columns: Rules;
  /** Lists of columns that are unique together. */
  readonly keys: Rules;
  /** Tables whose foreign keys refer to this table, with their ON DELETE action. */
  readonly children: Rules;
  /** For each table, all words in the SQL of its triggers. */
  readonly triggers: Rules;
}

/**
 * Compiles statements before a schema change and records what they read and write. `names`: the words in the change's
 * SQL, in lower case; undefined = it may affect any table. Call the returned function after the change, on the same
 * connection: it returns each statement that now fails or does something else, with the reason.
 */
export function watchStatements(
  sql: SchemaSql,
  sent: readonly SentStatement[],
  names: ReadonlySet<string> | undefined,
): () => readonly BrokenStatement[] {
  const tables = tablesOf(sql);
  const meanings = new Map<string, Meaning>();
  const touched = names && touchedBy(sql, names);
  for (const statement of new Set(sent.map((each) => each.sql))) {
    // Skip statements that the change cannot affect: compiling all of them would keep writers waiting.
    if (touched !== undefined && !mentions(statement, touched)) continue;
    const meaning = meaningOf(sql.connection, statement);
    if (typeof meaning !== 'string') meanings.set(statement, meaning);
  }
  return () => {
    if (meanings.size === 0) return [];
    const reasons = new Map<string, string>();
    const tablesNow = tablesOf(sql);
    for (const [statement, before] of meanings) {
      const after = meaningOf(sql.connection, statement);
      const reason =
        typeof after === 'string'
          ? `it fails: ${after}`
          : (otherRows(before, after) ??
            newReading(statement, before, after, tables) ??
            newJoin(statement, tables, tablesNow) ??
            refusedRow(statement, after, tables, tablesNow) ??
            lostRows(statement, after, tables, tablesNow));
      if (reason !== undefined) reasons.set(statement, reason);
    }
    return sent.flatMap((each) => {
      const reason = reasons.get(each.sql);
      return reason === undefined ? [] : { ...each, reason };
    });
  };
}

/** Returns the tables that a schema change names, and the views that depend on them, in lower case. */
function touchedBy(sql: SchemaSql, names: ReadonlySet<string>): ReadonlySet<string> {
  const touched = new Set<string>();
  const views = new Map<string, string>();
  const rows = sql.texts`select type, lower(name), lower(tbl_name), sql from sqlite_schema`;
  for (const [type, name, table, definition] of rows) {
    // A change to an index or a trigger counts as a change to its table.
    if (names.has(name)) touched.add(table);
    else if (type === 'view') views.set(name, definition);
  }
  for (let size = -1; size < touched.size; ) {
    size = touched.size;
    for (const [view, definition] of views) {
      if (!touched.has(view) && mentions(definition, touched)) touched.add(view);
    }
  }
  return touched;
}

function mentions(statement: string, names: ReadonlySet<string>): boolean {
  for (const word of wordsIn(statement)) if (names.has(word)) return true;
  return false;
}

/** Compiles a statement to find what it reads and writes. Returns SQLite's message if it does not compile. */
function meaningOf(connection: Connection, statement: string): Meaning | string {
  const reads = new Map<string, number>();
  const sets = new Set<string>();
  const inserts = new Set<string>();
  const deletes = new Set<string>();
  const { privileged } = connection;
  // Privileged mode bypasses the statement cache, so the statement is really compiled and the authorizer sees it.
  connection.privileged = true;
  connection.onAccess = ({ action, first = '', second = '', source }: AuthorizerQuestion): void => {
    if (source !== undefined) return;
    const table = first.toLowerCase();
    const column = `${table}.${second.toLowerCase()}`;
    if (action === ACTION.READ) reads.set(column, (reads.get(column) ?? 0) + 1);
    else if (action === ACTION.UPDATE) sets.add(column);
    else if (action === ACTION.INSERT) inserts.add(table);
    else if (action === ACTION.DELETE) deletes.add(table);
  };
  try {
    const compiled = connection.prepare(statement);
    const columns = compiled?.columns.names ?? [];
    compiled?.release();
    return { columns, reads, sets, inserts, deletes };
  } catch (error) {
    if (!(error instanceof QuorateError) || error.retryable) throw error;
    return error.message;
  } finally {
    connection.privileged = privileged;
    connection.onAccess = undefined;
  }
}

/** Describes how the result columns have changed. New columns with new names, as in `select *`, are harmless. */
function otherRows(before: Meaning, after: Meaning): string | undefined {
  const names = new Set(before.columns);
  const known = after.columns.filter((name) => names.has(name));
  const missing = before.columns.find((name) => !known.includes(name));
  if (missing !== undefined) return `it no longer returns ${missing}`;
  if (known.length > before.columns.length) {
    const twice = known.find((name) => count(known, name) > count(before.columns, name));
    return `it returns a second column ${twice}`;
  }
  const isSame = known.every((name, i) => name === before.columns[i]);
  return isSame ? undefined : 'it returns its columns in another order';
}

/** Reports a column name that a schema change has redirected, as when a new column in a subquery hides an outer one. */
function newReading(
  statement: string,
  before: Meaning,
  after: Meaning,
  { columns }: Tables,
): string | undefined {
  let words: ReadonlySet<string> | undefined;
  for (const [read, times] of after.reads) {
    const [table = '', column = ''] = splitName(read);
    const known = columns.get(table);
    if (before.reads.has(read) || known === undefined || known.has(column)) continue;
    const isSelected = (name: string): boolean => name.toLowerCase() === column;
    // Do not count the reads that come from `select *` returning the new column, since they change no other result.
    const returned =
      after.columns.filter(isSelected).length - before.columns.filter(isSelected).length;
    words ??= wordsIn(statement);
    if (times <= returned || !words.has(column)) continue;
    return `${column} in it now means the column ${read}`;
  }
  return undefined;
}

/** Returns the new column that a NATURAL JOIN now compares, since it compares all columns that both tables have. */
function newJoin(statement: string, before: Tables, after: Tables): string | undefined {
  if (!/\bnatural\b/i.test(statement)) return undefined;
  const words = wordsIn(statement);
  const joined = [...after.columns.keys()].filter((table) => words.has(table));
  for (const table of joined) {
    const known = before.columns.get(table);
    for (const column of after.columns.get(table)?.keys() ?? []) {
      const others = joined.filter((other) => other !== table);
      const isShared = others.some((other) => after.columns.get(other)?.has(column) === true);
      if (known?.has(column) === false && isShared) {
        return `its NATURAL JOIN now compares ${column}, too`;
      }
    }
  }
  return undefined;
}

/** Returns why the new schema refuses a row that the statement writes: a column now needs a value. */
function refusedRow(
  statement: string,
  { inserts, sets }: Meaning,
  before: Tables,
  after: Tables,
): string | undefined {
  for (const table of inserts) {
    const given = insertTarget(statement)?.columns;
    const known = before.columns.get(table);
    for (const [column, rule] of after.columns.get(table) ?? []) {
      const isGiven = given?.has(column) !== false;
      const was = known?.get(column);
      if (!isGiven && rule === 'required' && was !== 'required') {
        return `it gives no value for ${table}.${column}, which must not be NULL`;
      }
      if (isGiven && rule !== 'free' && was === 'free') {
        return `${table}.${column}, which it writes, must not be NULL any more`;
      }
    }
  }
  for (const set of sets) {
    const [table = '', column = ''] = splitName(set);
    const rule = after.columns.get(table)?.get(column);
    if (rule !== 'free' && before.columns.get(table)?.get(column) === 'free') {
      return `${set}, which it sets, must not be NULL any more`;
    }
  }
  return undefined;
}

/** Describes rows or values that the statement destroys under the new schema but left alone under the old one. */
function lostRows(
  statement: string,
  { inserts, deletes }: Meaning,
  before: Tables,
  after: Tables,
): string | undefined {
  const target = inserts.size === 0 ? undefined : insertTarget(statement);
  if (target?.replaces === true) {
    for (const table of inserts) {
      const known = before.columns.get(table);
      if (known === undefined) continue;
      for (const column of after.columns.get(table)?.keys() ?? []) {
        if (known.has(column) || target.columns?.has(column) !== false) continue;
        // REPLACE would empty the new column. If a trigger mentions that column, assume that the trigger fills it.
        if (after.triggers.get(table)?.has(column) === true) continue;
        return `it replaces whole rows, and so empties ${table}.${column}`;
      }
      for (const key of after.keys.get(table)?.keys() ?? []) {
        if (before.keys.get(table)?.has(key) === true) continue;
        return `it removes rows of ${table} that have the same ${key}`;
      }
      for (const [child, action] of after.children.get(table) ?? []) {
        if (before.children.get(table)?.get(child) === action) continue;
        return `it replaces rows of ${table}, to which ${child} refers (ON DELETE ${action})`;
      }
    }
  }
  for (const table of deletes) {
    for (const [child, action] of after.children.get(table) ?? []) {
      const was = before.children.get(table)?.get(child);
      // A new foreign key with an ON DELETE action is safe: only newer code writes its rows, and expects the action.
      const isNew = was === undefined && action !== 'NO ACTION' && action !== 'RESTRICT';
      if (was === action || isNew) continue;
      return action === 'CASCADE'
        ? `it now removes rows of ${child}, too`
        : `rows of ${child} refer to ${table} (ON DELETE ${action})`;
    }
  }
  return undefined;
}

function tablesOf(sql: SchemaSql): Tables {
  const triggers = sql.texts`select lower(tbl_name), sql from sqlite_schema where type = 'trigger'`;
  return {
    columns: rulesOf(sql.texts`select lower(m.name), lower(c.name), case
        when not c."notnull" then 'free'
        when c.dflt_value is not null or c.hidden > 0 then 'not null'
        when c.pk = 1 and upper(c.type) = 'INTEGER' then 'not null'
        else 'required' end
      from sqlite_schema m join pragma_table_xinfo(m.name) c where m.type = 'table'`),
    keys: rulesOf(sql.texts`select lower(m.name), (
        select group_concat(lower(ifnull(name, 'expression')), ', ') from pragma_index_info(i.name))
      from sqlite_schema m join pragma_index_list(m.name) i where m.type = 'table' and i."unique"`),
    children: rulesOf(sql.texts`select lower(f."table"), lower(m.name), f.on_delete
      from sqlite_schema m join pragma_foreign_key_list(m.name) f where m.type = 'table'`),
    triggers: rulesOf(
      triggers.flatMap(([table, text]) => [...wordsIn(text)].map((word) => [table, word])),
    ),
  };
}

function rulesOf(rows: readonly string[][]): Rules {
  const rules = new Map<string, Map<string, string>>();
  for (const [table, name, rule = ''] of rows) {
    rules.set(table, (rules.get(table) ?? new Map<string, string>()).set(name, rule));
  }
  return rules;
}

function count(names: readonly string[], name: string): number {
  return names.filter((each) => each === name).length;
}

/** Splits `table.column` at the last dot. A table's name may contain dots; dots in a column's do not matter here. */
function splitName(name: string): readonly [table: string, column: string] {
  const at = name.lastIndexOf('.');
  return [name.slice(0, at), name.slice(at + 1)];
}
