import type { KnexConnection } from './knex-connection.ts';

type Callback = (trx: unknown) => PromiseLike<unknown> | undefined;

/** The internals of the object behind the `trx` that an application gets. */
interface KnexTransaction {
  acquireConnection?(config: unknown, use: (connection: KnexConnection) => unknown): unknown;
  _evaluateContainer?(config: unknown, callback: Callback): unknown;
}

/** Lets the client run the callback of a transaction, so that it finds its deadlocks (TX_DEADLOCK). */
export function watchCallback(made: object): void {
  const transaction: KnexTransaction = made;
  const { acquireConnection, _evaluateContainer: evaluate } = transaction;
  if (acquireConnection === undefined || evaluate === undefined) return;
  let acquired: KnexConnection;
  transaction.acquireConnection = (config, use) =>
    acquireConnection.call(transaction, config, (connection) => {
      acquired = connection;
      return use(connection);
    });
  transaction._evaluateContainer = (config, callback) =>
    evaluate.call(transaction, config, (trx) => {
      let commitsItself = false;
      const result = acquired.runCallback(async () => {
        const returned = callback(trx);
        commitsItself = typeof returned?.then !== 'function';
        return await returned;
      });
      // Knex leaves the commit to a callback that returns no promise.
      return commitsItself ? undefined : result;
    });
}
