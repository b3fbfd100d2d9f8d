import { withResolvers } from '../../common/base/index.ts';
import type { KnexConnection } from './knex-connection.ts';

type Callback = (trx: unknown) => PromiseLike<unknown> | undefined;

/** The internals of the object behind the `trx` that an application gets. */
interface KnexTransaction {
  begin(connection: object): PromiseLike<unknown>;
  acquireConnection?(config: unknown, use: (connection: KnexConnection) => unknown): unknown;
  _evaluateContainer?(config: unknown, callback: Callback): unknown;
}

/** Lets the client find a deadlock (TX_DEADLOCK) of a transaction's callback, or of its BEGIN inside another callback. */
export function watchCallback(transaction: KnexTransaction): void {
  const { begin, acquireConnection, _evaluateContainer: evaluate } = transaction;
  if (acquireConnection === undefined || evaluate === undefined) return;
  let acquired: KnexConnection;
  const begun = withResolvers<unknown>();
  transaction.begin = (connection) =>
    new Promise((resolve, reject) => {
      // Given `resolve` itself, an async stack trace would follow it, and not `begun`.
      begun.resolve(begin.call(transaction, connection).then((answer) => resolve(answer), reject));
    });
  transaction.acquireConnection = (config, use) =>
    acquireConnection.call(transaction, config, async (connection) => {
      acquired = connection;
      const ended = use(connection);
      // Knex's own promise does not await the BEGIN, so a trace would not lead from there to the application.
      return await Promise.race([ended, begun.promise.then(() => ended)]);
    });
  transaction._evaluateContainer = (config, callback) =>
    evaluate.call(transaction, config, (trx) => {
      const result = callback(trx);
      // A callback that returns no promise commits by itself.
      return typeof result?.then === 'function' ? acquired.runCallback(() => result) : result;
    });
}
