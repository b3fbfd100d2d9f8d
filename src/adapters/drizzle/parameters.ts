// Drizzle converts each `Date` whose column it knows, so one that is left among the parameters has no known format.
import { ExactValues } from '../../client/index.ts';
import { isDate } from '../../common/base/index.ts';
import { inOwnTimeZone } from '../connection/index.ts';

/** The internal of Drizzle that builds every query's SQL and parameters. Each database has its own. */
export interface Dialect {
  sqlToQuery(...args: unknown[]): { params: readonly unknown[] };
}

interface BindingRules {
  readonly strictDates: boolean | undefined;
  readonly driverDefaults: boolean | undefined;
}

/** A parameter that no call accepts. */
class DateWithoutColumn {}

/**
 * The result of `toSQL()` can bypass the adapter, as in a live query. This gives its parameters a form that Quorate's
 * client binds as the adapter would.
 */
export function adaptParameters(
  dialect: Dialect,
  { strictDates, driverDefaults }: BindingRules,
): void {
  const converted = (value: unknown): unknown => {
    if (!isDate(value)) return value;
    return strictDates ? new DateWithoutColumn() : value.getTime();
  };
  const sqlToQuery = dialect.sqlToQuery.bind(dialect);
  dialect.sqlToQuery = (...args) => {
    const query = sqlToQuery(...args);
    query.params = driverDefaults
      ? inOwnTimeZone(ExactValues.from(query.params, converted))
      : query.params.map(converted);
    return query;
  };
}

/** A placeholder gets its value after the query was built, so that value is not marked. */
export function refuseDates(args: object): void {
  if (!Object.values(args).some((arg) => arg instanceof DateWithoutColumn || isDate(arg))) return;
  throw new TypeError(
    'a Date in a sql template or a placeholder has no column that says how to store it: write sql.param(date, column), or sql.param(placeholder, column)',
  );
}
