import { ExactValues } from '../../client/index.ts';
import { isDate, QuorateError } from '../../common/base/index.ts';
import { processTimeZone } from '../../common/platform/index.ts';
import { isOtherObject } from '../callbacks/arguments.ts';
import { hasUnversionedMarkers, isDatabase } from '../connection/index.ts';
import type { OpenedDatabase } from '../driver/index.ts';

/** A database, and where its connection follows the package `sqlite3` instead of Quorate's other clients. */
export interface Sqlite3Settings extends OpenedDatabase {
  /** Whether parameters are bound by `packageValues`, and integers beyond 2^53 in a result are rounded. */
  readonly hasPackageNumbers?: boolean;
  /** Whether they are not, although the data may come from the package (`older-numbers.ts`). */
  readonly hasOlderNumbers?: boolean;
}

export function withPackageDefaults(opened: OpenedDatabase): Sqlite3Settings {
  if (!isDatabase(opened.database)) {
    const text =
      'with driverDefaults, quorate/sqlite3 turns foreign keys off on connections of its own: pass the result of node.database() or connect(), not a session or connection';
    throw new QuorateError('INVALID_ARGUMENT', text);
  }
  return {
    ...opened,
    foreignKeys: false,
    isExact: true,
    timeZone: processTimeZone,
    hasPackageNumbers: true,
  };
}

/** Returns the settings under `quorate/register`. */
export async function asRegistered(opened: OpenedDatabase): Promise<Sqlite3Settings> {
  try {
    const hasOlderNumbers = await hasUnversionedMarkers(opened.database);
    return {
      ...withPackageDefaults(opened),
      hasPackageNumbers: !hasOlderNumbers,
      hasOlderNumbers,
      alwaysLocks: true,
    };
  } catch (error) {
    await opened.close?.();
    throw error;
  }
}

/** The package binds any other object as this string, whatever its `toString` returns. Emmett's event store relies on it. */
export function packageFallback(value: unknown): unknown {
  return isOtherObject(value) ? '[object Object]' : value;
}

/**
 * Binds as the package does: booleans and whole numbers of 32 bits are integers, and other numbers floats. A bigint,
 * which the package would replace by NULL, is an integer too.
 */
export function packageValues(values: readonly unknown[]): unknown[] {
  return ExactValues.from(values, (value) => {
    if (isDate(value)) return value.getTime();
    const isInt32 = typeof value === 'number' && (value | 0) === value;
    return isInt32 || typeof value === 'boolean' ? BigInt(value) : value;
  });
}

/** Rounds the integers of a row that no number can hold, as the package does. */
export function withRoundedIntegers<R>(row: R): R {
  for (const name in row) {
    if (typeof row[name] === 'bigint') Reflect.set(Object(row), name, Number(row[name]));
  }
  return row;
}
