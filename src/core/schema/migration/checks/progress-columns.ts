import { namesOf } from '../../../../common/migration-rules/index.ts';
import { foldCase } from '../../../../common/sql/index.ts';
import {
  ACTION,
  type AuthorizerRequest,
  bytecodeOf,
  type Connection,
  orSqlError,
} from '../../../engine/index.ts';
import { type Catalog, withGenerated } from '../catalog.ts';
import { accessRequests, type Compiled, whileCompiling } from '../judgement/compile.ts';
import type { TableColumn } from './emptied-columns.ts';

type AccessFilter = (request: AuthorizerRequest) => boolean;

/**
 * Returns the tables and their updated columns whose changes can affect a backfill's `verify`, at once or in a later pass. All
 * names are folded. Undefined if `verify` reads a virtual table and the statement writes to one, which no trigger can watch.
 *
 * For example, if `verify` reads `done`, then in `set rest = substr(rest, 2), done = rest = '', revision = revision + 1` these are
 * `done` and `rest`, but not `revision`.
 */
export function progressColumns(
  connection: Connection,
  catalog: Catalog,
  { step, verify }: { readonly step: string; readonly verify: string },
  { inserts, deletes, updates }: Compiled,
): ReadonlyMap<string, readonly string[]> | undefined {
  // The authorizer misses what USING and NATURAL compare, so look for these in the query and its views.
  const names = new Set(namesOf(verify));
  // The iteration also visits the names that it adds.
  for (const name of names)
    for (const word of catalog.find({ type: 'view', name })?.words ?? []) names.add(word);
  const tables = catalog.objects.filter(({ type }) => type === 'table');
  const written = tables.filter(({ name }) =>
    [inserts, deletes, updates].some((each) => each.has(name)),
  );
  // SQLite does not say which tables a virtual table reads, so it may read any.
  const readsAll = tables.some(({ name, storage }) => storage !== 'table' && names.has(name));
  if (readsAll && written.some(({ storage }) => storage !== 'table')) return undefined;
  const updated = written
    .filter(({ storage }) => storage === 'table')
    .flatMap(({ name: table }) => {
      const columns = withGenerated(catalog.tables.get(table), updates.get(table) ?? []);
      return [...columns].map((column) => ({ table, column }));
    });
  const isJoined = ({ table, column }: TableColumn): boolean =>
    names.has(table) && (names.has('natural') || (names.has('using') && names.has(column)));
  const counted: TableColumn[] = [];
  const affectsVerify = dependencyTest(connection, verify);
  let found = updated.filter((each) => readsAll || isJoined(each) || affectsVerify(each));
  while (found.length > 0) {
    counted.push(...found);
    const isIgnored = unrelatedTo(counted, catalog, accessRequests(connection, step));
    const affectsStep = dependencyTest(connection, step, isIgnored);
    found = updated.filter((each) => !counted.includes(each) && affectsStep(each));
  }
  const watched = new Map<string, string[]>();
  for (const { name } of written) {
    const columns = counted.flatMap(({ table, column }) => (table === name ? column : []));
    if (readsAll || names.has(name) || columns.length > 0) watched.set(name, columns);
  }
  return watched;
}

/** Selects those of a statement's `requests` that set none of these columns: other assignments, and the reads of other triggers. */
function unrelatedTo(
  columns: readonly TableColumn[],
  catalog: Catalog,
  requests: readonly AuthorizerRequest[],
): AccessFilter {
  const setsOne: AccessFilter = ({ action, first = '', second = '' }) => {
    if (action !== ACTION.UPDATE) return false;
    const changed = withGenerated(catalog.tables.get(foldCase(first)), [foldCase(second)]);
    return columns.some(({ table, column }) => table === foldCase(first) && changed.has(column));
  };
  const setters = new Set(requests.filter(setsOne).map(({ source }) => source));
  return (request) => {
    const { action, source } = request;
    if (action === ACTION.UPDATE) return !setsOne(request);
    if (action !== ACTION.READ || source === undefined || setters.has(source)) return false;
    return catalog.find({ type: 'trigger', name: foldCase(source) }) !== undefined;
  };
}

/**
 * Returns a test of whether a statement's program, without what `isIgnored`, changes if NULL takes the place of a column. The
 * authorizer alone reports all columns of a view as read, even those that the statement does not use.
 */
function dependencyTest(
  connection: Connection,
  statement: string,
  isIgnored: AccessFilter = () => false,
): (column: TableColumn) => boolean {
  const programWithout = (...filters: AccessFilter[]): unknown => {
    connection.onAccess = (request) =>
      filters.some((each) => each(request)) ? 'ignore' : undefined;
    try {
      return orSqlError(() =>
        whileCompiling(connection, () =>
          bytecodeOf(connection, statement, 'names-and-texts').join('\n'),
        ),
      );
    } finally {
      connection.onAccess = undefined;
    }
  };
  const program = programWithout(isIgnored);
  return ({ table, column }) => {
    const readsColumn: AccessFilter = ({ action, first = '', second = '' }) =>
      action === ACTION.READ && foldCase(first) === table && foldCase(second) === column;
    return programWithout(isIgnored, readsColumn) !== program;
  };
}
