import { type Transaction, TransactionBuilder } from 'kysely';
import { KyselyConnection } from './kysely-connection.ts';

let isWrapped = false;

/**
 * Lets the client run the callbacks of Kysely's transactions, so that it finds their deadlocks (TX_DEADLOCK). Kysely
 * never shows a callback to a dialect, so its own method is wrapped. Callbacks of other dialects are only passed on.
 */
export function watchTransactionCallbacks(): void {
  if (isWrapped) return;
  isWrapped = true;
  const { execute } = TransactionBuilder.prototype;
  TransactionBuilder.prototype.execute = function <T>(
    callback: (trx: Transaction<unknown>) => Promise<T>,
    ...options: []
  ): Promise<T> {
    const watched = async (trx: Transaction<unknown>): Promise<T> => {
      const connection = await trx.getExecutor().provideConnection(async (own) => own);
      const run = (): Promise<T> => callback(trx);
      return await (connection instanceof KyselyConnection ? connection.runCallback(run) : run());
    };
    return (execute<T>).call(this, watched, ...options);
  };
}
