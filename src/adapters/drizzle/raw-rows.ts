import type { Query } from 'drizzle-orm';
import type { InArgs, ResultSet, Row } from '../libsql/index.ts';
import { namedValues } from '../libsql/results.ts';
import { type Executor, readingArrays } from '../libsql/statements.ts';

/** The internals of Drizzle's libSQL driver that `correctRawRows` wraps. A database or a transaction has a session. */
export interface QuerySession {
  readonly client: Executor;
  readonly tx?: Executor | undefined;
  prepareQuery(...args: unknown[]): QueryOfVersion0 | QueryOfVersion1;
  batch(queries: readonly BatchItem[], ...args: unknown[]): Promise<unknown[]>;
  /** Only version 0.45 calls these. */
  extractRawAllValueFromBatchResult?(result: ResultSet): unknown;
  extractRawGetValueFromBatchResult?(result: ResultSet): unknown;
}

interface BatchItem {
  _prepare(): QueryOfVersion0 | QueryOfVersion1;
}

interface QueryOfVersion0 {
  /** Runs the query in place of the session's client. */
  tx: Executor | undefined;
  all(parameters: unknown): Promise<unknown[]>;
  get(parameters: unknown): Promise<unknown>;
  values(parameters: unknown): Promise<Row[]>;
  /** A raw query has neither. */
  readonly fields: unknown;
  readonly customResultMapper: unknown;
  /** These take the rows, or in a batch the whole result. */
  mapAllResult(result: Row[] | ResultSet): unknown[];
  mapGetResult(result: Row[] | ResultSet): unknown;
}

interface QueryOfVersion1 {
  getQuery(): Query;
  readonly mode: string;
  readonly executeMethod: string;
  readonly mapper: unknown;
  readonly executors: {
    run(parameters: unknown): Promise<ResultSet>;
    all(parameters: InArgs): Promise<unknown[]>;
    get(parameters: unknown): Promise<unknown>;
  };
}

/**
 * Makes `all(sql…)` and `get(sql…)` return what Drizzle's other drivers do. Its libSQL driver drops a column named
 * `length` or a number, and in version 0.45 throws a TypeError if `get` finds no row. Only this session is changed.
 *
 * Queries whose rows Drizzle maps by position get arrays, since libSQL's rows cost more to build than most queries to run.
 */
export function correctRawRows(session: QuerySession): void {
  const prepareQuery = session.prepareQuery.bind(session);
  session.prepareQuery = (...args) => {
    const query = prepareQuery(...args);
    const arrays = readingArrays(session.tx ?? session.client);
    if ('executors' in query) correctVersion1(query, arrays);
    else if (!query.fields && !query.customResultMapper) correctVersion0(query);
    else mapArrays(query, prepareQuery(...args) as QueryOfVersion0, arrays);
    return query;
  };
  session.extractRawAllValueFromBatchResult = ({ rows }) => rows.map(namedValues);
  session.extractRawGetValueFromBatchResult = ({ rows: [row] }) => row && namedValues(row);
}

/** Does the same for `db.batch` of version 1.0, which converts the rows itself unless a query's method is 'run'. */
export function correctBatches(session: QuerySession): void {
  const batch = session.batch.bind(session);
  session.batch = async (items, ...args) => {
    const queries = items.map((item) => item._prepare());
    const readers = queries.map(rawReaderOf);
    const sent = queries.map(
      (query, at): BatchItem => ({
        _prepare: () =>
          readers[at] ? Object.create(query, { executeMethod: { value: 'run' } }) : query,
      }),
    );
    const results = await batch(sent, ...args);
    return results.map((result, at) => (readers[at] ? readers[at](result as ResultSet) : result));
  };
}

function rawReaderOf(
  query: QueryOfVersion0 | QueryOfVersion1,
): ((result: ResultSet) => unknown) | undefined {
  if (!('executors' in query) || query.mode === 'arrays' || query.mapper) return undefined;
  if (query.executeMethod === 'get') return firstRow;
  return query.executeMethod === 'all' ? allRows : undefined;
}

function correctVersion0(query: QueryOfVersion0): void {
  query.mapAllResult = allRows;
  query.mapGetResult = firstRow;
}

/** Only `all` and `get` use the `twin`, because `run` and `values` give their rows to the application. */
function mapArrays(query: QueryOfVersion0, twin: QueryOfVersion0, arrays: Executor): void {
  twin.tx = arrays;
  query.all = async (parameters) => query.mapAllResult(await twin.values(parameters));
  query.get = async (parameters) => query.mapGetResult(await twin.values(parameters));
}

function correctVersion1(query: QueryOfVersion1, arrays: Executor): void {
  const { mode, executors } = query;
  if (mode === 'arrays') {
    executors.all = async (args) =>
      (await arrays.execute({ sql: query.getQuery().sql, args })).rows;
    return;
  }
  executors.all = (parameters) => executors.run(parameters).then(allRows);
  executors.get = (parameters) => executors.run(parameters).then(firstRow);
}

function allRows(result: Row[] | ResultSet): object[] {
  return (Array.isArray(result) ? result : result.rows).map((row) => ({ ...namedValues(row) }));
}

function firstRow(result: Row[] | ResultSet): object | undefined {
  const [row] = Array.isArray(result) ? result : result.rows;
  return row && { ...namedValues(row) };
}
