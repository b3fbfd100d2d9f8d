import type { Database, Transaction } from './better-sqlite3-types.ts';
import type { Handle } from './handle.ts';

const SAVEPOINT = 'quorate_nested';
const BEGIN = {
  default: 'BEGIN',
  deferred: 'BEGIN DEFERRED',
  immediate: 'BEGIN IMMEDIATE',
  exclusive: 'BEGIN EXCLUSIVE',
} as const;

export function transactionOf<Args extends unknown[], Result>(
  database: Database,
  handle: Handle,
  run: (...args: Args) => Result,
): Transaction<Args, Result> {
  return withModes(database, (begin) => {
    return function variant(this: unknown, ...args: Args): Result {
      return within(handle, begin, () => Reflect.apply(run, this, args));
    };
  }) as Transaction<Args, Result>;
}

/** Returns the result of `database.transaction(run)`: a function for each mode, each with all others as properties. */
export function withModes<F>(database: object, variantFor: (begin: string) => F): F {
  const properties: PropertyDescriptorMap = { database: { value: database, enumerable: true } };
  const variants = Object.entries(BEGIN).map(([mode, begin]) => {
    const variant = variantFor(begin);
    properties[mode] = { value: variant };
    return variant;
  });
  for (const variant of variants) Object.defineProperties(variant, properties);
  return variants[0];
}

/** `run` is never repeated, not even after a failover, since it may have effects outside the database. */
function within<Result>(handle: Handle, begin: string, run: () => Result): Result {
  const isNested = handle.connection.inTransaction;
  handle.execute(isNested ? `SAVEPOINT ${SAVEPOINT}` : begin);
  try {
    const result = run();
    if (typeof Object(result).then === 'function') {
      throw new TypeError('Transaction function cannot return a promise');
    }
    handle.execute(isNested ? `RELEASE ${SAVEPOINT}` : 'COMMIT');
    return result;
  } catch (error) {
    if (handle.connection.inTransaction) {
      handle.execute(isNested ? `ROLLBACK TO ${SAVEPOINT}` : 'ROLLBACK');
      if (isNested) handle.execute(`RELEASE ${SAVEPOINT}`);
    }
    throw error;
  }
}
