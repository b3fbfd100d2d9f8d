import { type Args, ExactValues, withContext } from '../../client/index.ts';
import { isPlainObject, QuorateError, type Value } from '../../common/base/index.ts';
import { processTimeZone } from '../../common/platform/index.ts';
import { parameterNames, placeholdersOf, refuseDollarsOutOfOrder } from '../../common/sql/index.ts';
import { type Parameters, toArguments } from './values.ts';

/* Parameters as `better-sqlite3` and libSQL take and bind them. */

/** Returns the client's arguments. With `driverDefaults`, every number is a REAL, and NaN is NULL. */
export function boundArguments(sql: string, values: Parameters, driverDefaults = false): Args {
  if (!driverDefaults) return inOrderOfAppearance(sql, toArguments(values));
  const list = Array.isArray(values) ? values : spreadParameters(sql, [values]);
  return inOwnTimeZone(
    ExactValues.from(list, (value) => (Number.isNaN(value) ? null : (value ?? null)) as Value),
  );
}

/**
 * Lets an array fill `$2, $1` from left to right, as in libSQL and `sqlite3`, or after names were resolved. The client refuses that unless the arguments
 * have a context. Other statements get none, because they are faster without.
 */
export function inOrderOfAppearance<T extends object>(sql: string, args: T): T {
  const isOutOfOrder = sql.includes('$') && placeholdersOf(sql).hasDollarsOutOfOrder;
  return isOutOfOrder ? withContext(args, {}) : args;
}

/** Makes a statement with these parameters, or a script with these options, use the application's time zone. */
export function inOwnTimeZone<T extends object>(carrier: T): T {
  return withContext(carrier, { timeZone: processTimeZone() });
}

/**
 * Returns the values for arguments that a library passes on as `statement.all(...args)`: values and arrays of values fill
 * the parameters without a name, and one plain object all others. Throws PARAMETERS if it lacks a name, or if an array
 * would fill `$2, $1` from left to right.
 */
export function spreadParameters(sql: string, args: readonly unknown[]): unknown[] {
  const named = args.find(isPlainObject);
  const unnamed = (named === undefined ? args : args.filter((arg) => arg !== named)).flat();
  if (named === undefined) {
    refuseDollarsOutOfOrder(sql, unnamed);
    return unnamed;
  }
  const values = parameterNames(sql).map((name, at) => {
    if (name === undefined && unnamed.length > 0) return unnamed.shift();
    const key = name && [name.slice(1), name].find((each) => Object.hasOwn(named, each));
    if (key !== undefined) return named[key];
    const text = `parameter ${name ?? at + 1} has no value; pass null for an SQL NULL`;
    throw new QuorateError('PARAMETERS', text);
  });
  // The leader refuses surplus values.
  return [...values, ...unnamed];
}
