// Drizzle converts each `Date` whose column it knows, so one that is left among the parameters has no known format.
import { Column, is, isSQLWrapper, type SQL, StringChunk, Subquery } from 'drizzle-orm';
import { fromTemporal, isDate, RefusedValue } from '../../common/base/index.ts';
import { foldCase } from '../../common/sql/index.ts';

/** The internal of Drizzle that builds every query's SQL and parameters. Each database has its own. */
export interface Dialect {
  sqlToQuery(source: SQL, ...rest: unknown[]): { params: readonly unknown[] };
}

const DATE_WITHOUT_COLUMN =
  'a Date in a sql template or a placeholder has no column that says how to store it: write sql.param(date, column), or sql.param(placeholder, column). For a Temporal.Instant, the date is new Date(instant.epochMilliseconds)';

const COMPARISONS: ReadonlySet<string> = new Set(
  '<,<=,>,>=,=,==,!=,<>,between,not between'.split(','),
);

/**
 * The result of `toSQL()` can bypass the adapter, as in a live query. The adapter binds a `Date` as milliseconds, but
 * Quorate's client binds it as a string, and live queries of TEXT columns rely on that. So dates become milliseconds
 * only in a query that compares one with an integer column, for which a string cannot be right.
 */
export function adaptDates(dialect: Dialect, strictDates: boolean): void {
  const converted = (given: unknown): unknown => {
    const value = fromTemporal(given);
    if (!isDate(value)) return value;
    return strictDates ? new RefusedValue(DATE_WITHOUT_COLUMN) : value.getTime();
  };
  const sqlToQuery = dialect.sqlToQuery.bind(dialect);
  dialect.sqlToQuery = (source, ...rest) => {
    const query = sqlToQuery(source, ...rest);
    if (query.params.some(isTime) && (strictDates || comparesDateWithInteger(source)))
      query.params = query.params.map(converted);
    return query;
  };
}

/**
 * Whether a part of a query has a template such as sql`${invoice.due} < ${date}`, where `due` is an integer column. Among
 * the selected fields of a single table, Drizzle has already replaced columns by their names, so those are not found.
 */
function comparesDateWithInteger(part: unknown): boolean {
  return chunksOf(part).some((chunk, at, chunks) => {
    if (!is(chunk, StringChunk)) return comparesDateWithInteger(chunk);
    const operands = [chunks[at - 1], chunks[at + 1]];
    return (
      operands.some(isTime) &&
      operands.some((operand) => is(operand, Column) && operand.getSQLType() === 'integer') &&
      // The value is a string in Drizzle 1.0, and an array of one in 0.45.
      COMPARISONS.has(foldCase(String(chunk.value).trim()))
    );
  });
}

function isTime(value: unknown): boolean {
  return isDate(fromTemporal(value));
}

function chunksOf(part: unknown): readonly unknown[] {
  if (is(part, Subquery)) return [part._.sql];
  if (!isSQLWrapper(part)) return [];
  // A table, column or parameter returns itself.
  return part.getSQL().queryChunks.filter((chunk) => chunk !== part);
}

/** A placeholder gets its value after the query was built, so that value is not marked. */
export function refuseDates(args: object): void {
  if (!Object.values(args).some((arg) => arg instanceof RefusedValue || isTime(arg))) return;
  throw new TypeError(DATE_WITHOUT_COLUMN);
}
