import { AsyncLocalStorage } from 'node:async_hooks';
import { sharedValue } from '../../common/base/index.ts';
import type { TransactionHandle } from './transaction-handle.ts';

/** One call of an ORM's method for transactions. It has no transaction if the ORM has only begun a savepoint. */
interface OrmCall {
  transaction?: TransactionHandle;
}

const ormCall = sharedValue('orm-call', () => new AsyncLocalStorage<OrmCall>());

/** Wraps an ORM's method that begins a transaction and runs a callback in it, so that the client runs that callback. */
export function watchMethod(owner: object, name: string): void {
  const method = Reflect.get(owner, name) as (...args: unknown[]) => unknown;
  Reflect.set(owner, name, function (this: unknown, ...args: unknown[]): unknown {
    if (!args.some((each) => typeof each === 'function')) return method.apply(this, args);
    const call: OrmCall = {};
    const watched = args.map((each) => watchedIfCallback(each, call));
    return ormCall.run(call, () => method.apply(this, watched));
  });
}

/** Called with each transaction without a callback. The last one before an ORM starts a callback belongs to that. */
export function noteTransaction(transaction: TransactionHandle): TransactionHandle {
  const call = ormCall.getStore();
  if (call !== undefined) call.transaction = transaction;
  return transaction;
}

function watchedIfCallback(argument: unknown, call: OrmCall): unknown {
  if (typeof argument !== 'function') return argument;
  return (...args: unknown[]): unknown => {
    if (call.transaction === undefined) return argument(...args);
    let plain: { readonly value: unknown } | undefined;
    const result = call.transaction.runCallback(async () => {
      const value = argument(...args);
      if (typeof value?.then !== 'function') plain = { value };
      return await value;
    });
    // Knex leaves the commit to a callback that returns no promise.
    return plain === undefined ? result : plain.value;
  };
}
