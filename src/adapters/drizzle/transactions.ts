import { retryTransaction } from '../../client/public.ts';
import { refuseUnknownOptions } from '../../common/base/index.ts';
import { watchCallbacks } from '../connection/index.ts';
import type { NestingTransaction } from '../libsql/libsql-transaction.ts';
import type { Client } from '../libsql/libsql-types.ts';
import { correctRawRows, type QuerySession } from './raw-rows.ts';

type Callback = (tx: DrizzleTransaction) => unknown;

/** The internals of a database object of Drizzle's libSQL driver. */
export interface DrizzleInternals {
  readonly session: QuerySession & {
    transaction(
      run: Callback,
      config?: { readonly mode?: string | undefined; readonly retries?: number | undefined },
    ): Promise<unknown>;
  };
}

interface DrizzleTransaction {
  readonly session: QuerySession & { readonly tx: NestingTransaction };
  transaction(run: Callback): Promise<unknown>;
}

/** Gives the transactions of one database object the options `mode` and `retries`, and nested transactions that may overlap. */
export function adaptTransactions({ session }: DrizzleInternals, client: Client): void {
  watchCallbacks(session, 'transaction');
  const { transaction } = session;
  // Drizzle passes no mode to its client, which a transaction uses only to begin.
  const concurrentSession: typeof session = Object.create(session, {
    client: { value: { transaction: () => client.transaction('concurrent') } },
  });
  session.transaction = (run, config) => {
    refuseUnknownOptions('db.transaction()', config, ['behavior', 'mode', 'retries']);
    const on = config?.mode === 'concurrent' ? concurrentSession : session;
    const attempt = (): Promise<unknown> =>
      transaction.call(on, (tx) => runOrRollBack(tx, run), config);
    const retries = config?.retries ?? 0;
    return retries > 0 ? retryTransaction(attempt, { retries }) : attempt();
  };
}

/** Drizzle 1.0 ignores a failed ROLLBACK, by which a pipelined transaction says that what it has read was lost (M30). */
async function runOrRollBack(tx: DrizzleTransaction, run: Callback): Promise<unknown> {
  try {
    return await run(adapted(tx));
  } catch (error) {
    await tx.session.tx.rollback();
    throw error;
  }
}

/**
 * Drizzle's own nested transactions send their savepoints at once, so that one task's rollback would undo the work of
 * others. The client's savepoints take turns. It tells their statements apart by async context, so all can share `tx`.
 */
function adapted(tx: DrizzleTransaction): DrizzleTransaction {
  correctRawRows(tx.session);
  tx.transaction = (run) => tx.session.tx.savepoint(async () => await run(tx));
  return tx;
}
