import { type BatchSpecification, namesOf } from '../../../../common/migration-rules/index.ts';
import { foldCase, quoteIdentifier } from '../../../../common/sql/index.ts';
import { ACTION, bytecodeOf, type InternalSql, orSqlError } from '../../../engine/index.ts';
import { type Catalog, withGenerated } from '../catalog.ts';
import { type Compiled, compile, whileCompiling } from '../judgement/compile.ts';

/** Names a temporary table and its triggers. The user's statement could not write to one with an internal name. */
const SEEN = 'quorate_changed_values';

/**
 * Call this before a backfill's statement. The returned function says whether that, with its triggers, has changed anything
 * that `verify` reads. Undefined if that cannot be watched, as in a virtual table.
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
  // The authorizer misses what USING and NATURAL compare, so look for these in the query and its views.
  const names = new Set(namesOf(verify));
  // The iteration also visits the names that it adds.
  for (const name of names)
    for (const word of catalog.find({ type: 'view', name })?.words ?? []) names.add(word);
  const tables = catalog.objects.filter(({ type, name }) => type === 'table' && names.has(name));
  if (tables.some(({ storage }) => storage !== 'table')) return undefined;
  const events = tables.flatMap(({ name }) => {
    const isRead = (column: string): boolean =>
      names.has('natural') ||
      (names.has('using') && names.has(column)) ||
      dependsOn(sql, verify, name, column);
    const updated = withGenerated(catalog.tables.get(name), writing.updates.get(name) ?? []);
    return eventsOf(writing, name, [...updated].filter(isRead));
  });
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

/**
 * Whether a query's program changes if NULL takes the place of a column. The authorizer alone reports all columns of a
 * view as read, even those that the query does not use.
 */
function dependsOn(
  { connection }: InternalSql,
  query: string,
  table: string,
  column: string,
): boolean {
  const program = (): unknown =>
    orSqlError(() =>
      whileCompiling(connection, () => bytecodeOf(connection, query, 'names-and-texts').join('\n')),
    );
  const original = program();
  connection.onAccess = ({ action, first = '', second = '' }) =>
    action === ACTION.READ && foldCase(first) === table && foldCase(second) === column
      ? 'ignore'
      : undefined;
  try {
    return program() !== original;
  } finally {
    connection.onAccess = undefined;
  }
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
