import type { BatchSpecification } from '../../../../common/migration-rules/index.ts';
import { quoteIdentifier } from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import type { Catalog } from '../catalog.ts';
import { type Compiled, compile } from '../judgement/compile.ts';
import { progressColumns } from './progress-columns.ts';

/** Names a temporary table and its triggers. The user's statement could not write to one with an internal name. */
const SEEN = 'quorate_changed_values';

/**
 * Call this before a backfill's statement. The returned function says whether that, with its triggers, has changed anything
 * that can affect `verify`. Undefined if that cannot be watched, as in a virtual table.
 */
export function watchChangedValues(
  sql: InternalSql,
  catalog: Catalog,
  { step, verify }: BatchSpecification,
): (() => boolean) | undefined {
  if (verify === undefined) return undefined;
  const { connection } = sql;
  const [writing, reading] = [compile(connection, step), compile(connection, verify)];
  if (typeof writing === 'string' || typeof reading === 'string') return undefined;
  const watched = progressColumns(connection, catalog, { step, verify }, writing);
  if (watched === undefined) return undefined;
  const events = [...watched].flatMap(([table, columns]) => eventsOf(writing, table, columns));
  connection.execute(`create temp table ${SEEN} (row)`);
  for (const [i, event] of events.entries())
    connection.execute(
      `create temp trigger ${SEEN}_${i} after ${event} begin insert into ${SEEN} values (1); end`,
    );
  return () => {
    const hasChanged = sql.has(`select 1 from temp.${SEEN} limit 1`);
    for (const i of events.keys()) connection.execute(`drop trigger temp.${SEEN}_${i}`);
    connection.execute(`drop table temp.${SEEN}`);
    return hasChanged;
  };
}

/** Returns the events of triggers that fire if a table gets or loses a row, or one of its `columns` gets another value. */
function eventsOf(
  { inserts, deletes }: Compiled,
  table: string,
  columns: readonly string[],
): string[] {
  const on = `on main.${quoteIdentifier(table)}`;
  const valuesOf = (row: string): string =>
    columns
      .map((column) => `${row}.${quoteIdentifier(column)}`)
      .map((value) => `typeof(${value}), ${value} collate binary`)
      .join(', ');
  const events: string[] = [];
  if (inserts.has(table)) events.push(`insert ${on}`);
  if (deletes.has(table)) events.push(`delete ${on}`);
  if (columns.length > 0)
    events.push(`update ${on} when (${valuesOf('old')}) is not (${valuesOf('new')})`);
  return events;
}
