import { QuorateError, SQLITE, utf8 } from '../../../common/base/index.ts';
import { find, foldCase, wordsOf } from '../../../common/sql/index.ts';
import { ACTION, type AuthorizerRequest } from '../authorizer.ts';
import type { Execution } from '../execution.ts';
import { NestedQuery, SqlError } from '../nested-query.ts';
import type { DoubleQuotes } from './exact-names.ts';

/*
 * SQLite writes a time as `2027-03-01 09:00:00`, which sorts before every ISO string of the same day. So a statement that
 * uses such timestamps refuses a `Date` whose format the application has not chosen (E17).
 */

/** The functions that return such timestamps, and how they are written. */
const FUNCTIONS: ReadonlyMap<string, string> = new Map([
  ['current_timestamp', 'CURRENT_TIMESTAMP'],
  ['datetime', 'datetime()'],
]);
const TABLE_ACTIONS: ReadonlySet<number> = new Set([ACTION.READ, ACTION.INSERT, ACTION.UPDATE]);
const INTERNAL_PREFIX = '__quorate_';
const DEFAULTS =
  'select json_array(name, dflt_value) from pragma_table_xinfo(?1, ?2) where dflt_value is not null';
/** The columns that can be at neither end of a foreign key. */
const DATA_COLUMNS = `
  select name from pragma_table_xinfo(?1, ?2) where not pk
  except select "from" from pragma_foreign_key_list(?1, ?2)
  except select x.name from pragma_index_list(?1, ?2) as l, pragma_index_info(l.name, ?2) as x where l."unique"`;

export interface CompilingConnection extends Execution {
  prepareAtAsIs(
    text: Uint8Array,
    offset: number,
    quotes: DoubleQuotes,
  ): { release(): void } | undefined;
}

interface UsedTable {
  readonly schema: string;
  readonly name: string;
  /** The columns that are read or updated. */
  readonly columns: Set<string | undefined>;
  isInserted: boolean;
}

/**
 * Returns where a statement gets SQLite's own timestamps from, in the words of a message; '' = it uses none. Compiles
 * the statement once more, so that statements without a `Date` pay nothing. Throws SQLite's errors.
 */
export function timestampSourceOf(connection: CompilingConnection, sql: string): string {
  const accesses = accessesOf(connection, sql);
  for (const table of tablesOf(accesses)) {
    const column = usedTimestampColumn(connection, table);
    if (column !== undefined) return `the default of ${table.name}.${column}`;
  }
  for (const { action, second = '', source } of accesses) {
    const call = action === ACTION.FUNCTION ? FUNCTIONS.get(foldCase(second)) : undefined;
    // SQLite may also report the defaults of a table that only a foreign key changes.
    if (call !== undefined && (source !== undefined || callsTimestamp(sql))) return call;
  }
  return '';
}

export function dateRefusal(source: string): QuorateError {
  const text = `the statement has a Date parameter, and uses SQLite's own timestamps (${source}). Those look like '2027-03-01 09:00:00', so comparing them with an ISO string gives wrong results. Choose how a Date is bound, with the option dates of openDatabase or of this call: dates: 'sqlite' if the stored values look like that or there are none yet, or dates: 'iso' if they look like '2027-03-01T09:00:00.000Z'`;
  return new QuorateError('PARAMETERS', text, { rawCode: SQLITE.RANGE });
}

/** Returns what the authorizer is asked about a statement, except for Quorate's own tables and triggers. */
function accessesOf(connection: CompilingConnection, sql: string): AuthorizerRequest[] {
  const accesses: AuthorizerRequest[] = [];
  const { onAccess } = connection;
  connection.onAccess = (access): void => {
    const { first, source } = access;
    if (!first?.startsWith(INTERNAL_PREFIX) && !source?.startsWith(INTERNAL_PREFIX))
      accesses.push(access);
  };
  try {
    connection.prepareAtAsIs(utf8(sql), 0, 'names-and-texts')?.release();
    return accesses;
  } finally {
    connection.onAccess = onAccess;
  }
}

function tablesOf(accesses: readonly AuthorizerRequest[]): Iterable<UsedTable> {
  const tables = new Map<string, UsedTable>();
  for (const { action, first: name, second: column, schema } of accesses) {
    if (!TABLE_ACTIONS.has(action) || name === undefined || schema === undefined) continue;
    const key = `${schema}.${name}`;
    const table = tables.get(key) ?? { schema, name, columns: new Set(), isInserted: false };
    table.columns.add(column);
    table.isInserted ||= action === ACTION.INSERT;
    tables.set(key, table);
  }
  return tables.values();
}

/**
 * Returns a column whose default is a timestamp. A table of which only keys are used does not count, since the
 * authorizer also reports what foreign keys check and change.
 */
function usedTimestampColumn(connection: Execution, table: UsedTable): string | undefined {
  const timestamps = ask(connection, DEFAULTS, table)
    .map((row): [column: string, expression: string] => JSON.parse(row))
    .filter(([, expression]) => callsTimestamp(expression))
    .map(([column]) => column);
  if (timestamps.length === 0) return undefined;
  const isUsed = (column: string): boolean => table.columns.has(column);
  const used = timestamps.find(isUsed);
  if (used !== undefined) return used;
  return table.isInserted || ask(connection, DATA_COLUMNS, table).some(isUsed)
    ? timestamps[0]
    : undefined;
}

function callsTimestamp(sql: string): boolean {
  const words = wordsOf(sql);
  return find(words, ['current_timestamp']) >= 0 || find(words, ['datetime', '(']) >= 0;
}

function ask(connection: Execution, query: string, { name, schema }: UsedTable): string[] {
  try {
    return connection.file.unchecked(() => NestedQuery.texts(connection, query, name, schema));
  } catch (error) {
    throw error instanceof SqlError ? connection.errorOf(error.code) : error;
  }
}
