// The option `strictDates`. Drizzle converts each `Date` whose column it knows, so one that is left has no known format.
import { isDate } from '../../common/base/index.ts';

/** The internal of Drizzle that builds every query's SQL and parameters. Each database has its own. */
export interface Dialect {
  sqlToQuery(...args: unknown[]): { readonly params: readonly unknown[] };
}

/** A parameter that no call accepts. */
class DateWithoutColumn {}

/** The result of `toSQL()` can bypass the adapter, as in a live query, where a `Date` would be bound as text. */
export function markDates(dialect: Dialect): void {
  const sqlToQuery = dialect.sqlToQuery.bind(dialect);
  dialect.sqlToQuery = (...args) => {
    const query = sqlToQuery(...args);
    const params = query.params.map((value) => (isDate(value) ? new DateWithoutColumn() : value));
    return { ...query, params };
  };
}

/** A placeholder gets its value after the query was built, so that value is not marked. */
export function refuseDates(args: object): void {
  if (!Object.values(args).some((arg) => arg instanceof DateWithoutColumn || isDate(arg))) return;
  throw new TypeError(
    'a Date in a sql template or a placeholder has no column that says how to store it: write sql.param(date, column), or sql.param(placeholder, column)',
  );
}
