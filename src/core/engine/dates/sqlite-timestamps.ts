import { utf8 } from '../../../common/base/index.ts';
import { foldCase } from '../../../common/sql/index.ts';
import { ACTION, type AuthorizerRequest } from '../authorizer.ts';
import type { Execution } from '../execution.ts';
import { callsTimestamp } from './date-functions.ts';
import { ask, type Default, SchemaTimes } from './schema-times.ts';
import type { TimeSource } from './time-formats.ts';

/*
 * SQLite writes a time as `2027-03-01 09:00:00`, which sorts before every ISO string of the same day. So a statement that
 * uses such timestamps refuses a `Date` whose format the application has not chosen (E17). It does so whichever
 * columns it names, since other statements may fill any column of such a table with CURRENT_TIMESTAMP.
 */

/** The functions that return such timestamps, and how they are written. */
const FUNCTIONS: ReadonlyMap<string, string> = new Map([
  ['current_timestamp', 'CURRENT_TIMESTAMP'],
  ['datetime', 'datetime()'],
]);
const TABLE_ACTIONS: ReadonlySet<number> = new Set([ACTION.READ, ACTION.INSERT, ACTION.UPDATE]);
const INTERNAL_PREFIX = '__quorate_';
/** The columns that can be at neither end of a foreign key. */
const DATA_COLUMNS = `
  select name from pragma_table_xinfo(?1, ?2) where not pk
  except select "from" from pragma_foreign_key_list(?1, ?2)
  except select x.name from pragma_index_list(?1, ?2) as l, pragma_index_info(l.name, ?2) as x where l."unique"`;

export interface CompilingConnection extends Execution {
  prepareAtAsIs(
    text: Uint8Array,
    offset: number,
    quotes: 'names-and-texts',
  ): { release(): void } | undefined;
}

export interface UsedTable {
  readonly schema: string;
  readonly name: string;
  /** The columns that are read or updated. */
  readonly columns: Set<string | undefined>;
  isInserted: boolean;
}

/** Whether a statement uses SQLite's own timestamps. Throws SQLite's errors. */
export function usesTimestamps(connection: CompilingConnection, sql: string): boolean {
  const accesses = accessesOf(connection, sql);
  return timestampSourceIn(connection, new SchemaTimes(connection), sql, accesses) !== undefined;
}

/** Returns where a statement gets SQLite's own timestamps from, if it uses any. */
export function timestampSourceIn(
  connection: Execution,
  times: SchemaTimes,
  sql: string,
  accesses: readonly AuthorizerRequest[],
): TimeSource | undefined {
  for (const table of tablesOf(accesses)) {
    const [column, expression] = usedTimestampColumn(connection, times, table) ?? [];
    if (expression !== undefined)
      return { name: `${table.name}.${column}`, isColumn: true, expression };
  }
  for (const { action, second = '', source } of accesses) {
    const name = action === ACTION.FUNCTION ? FUNCTIONS.get(foldCase(second)) : undefined;
    // SQLite may also report the defaults of a table that only a foreign key changes.
    if (name !== undefined && (source !== undefined || callsTimestamp(sql)))
      return { name, isColumn: false, expression: name };
  }
  return undefined;
}

/** Returns what the authorizer is asked about a statement, except for Quorate's own tables and triggers. */
export function accessesOf(connection: CompilingConnection, sql: string): AuthorizerRequest[] {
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

export function tablesOf(accesses: readonly AuthorizerRequest[]): UsedTable[] {
  const tables = new Map<string, UsedTable>();
  for (const { action, first: name, second: column, schema } of accesses) {
    if (!TABLE_ACTIONS.has(action) || name === undefined || schema === undefined) continue;
    const key = `${schema}.${name}`;
    const table = tables.get(key) ?? { schema, name, columns: new Set(), isInserted: false };
    table.columns.add(column);
    table.isInserted ||= action === ACTION.INSERT;
    tables.set(key, table);
  }
  return [...tables.values()];
}

/**
 * Returns a column whose default is a timestamp. A table of which only keys are used does not count, since the
 * authorizer also reports what foreign keys check and change.
 */
function usedTimestampColumn(
  connection: Execution,
  times: SchemaTimes,
  table: UsedTable,
): Default | undefined {
  const { name, schema } = table;
  const timestamps = times.timestampsOf(schema, name);
  if (timestamps.length === 0) return undefined;
  const isUsed = (column: string): boolean => table.columns.has(column);
  const used = timestamps.find(([column]) => isUsed(column));
  if (used !== undefined) return used;
  return table.isInserted || ask(connection, DATA_COLUMNS, name, schema).some(isUsed)
    ? timestamps[0]
    : undefined;
}
