import { watchMethod } from '../../client/index.ts';
import { quorateErrorOf } from '../../common/base/public.ts';
import type { NestingTransaction } from '../libsql/libsql-transaction.ts';
import { correctRawRows, type QuerySession } from './raw-rows.ts';

type Callback = (tx: DrizzleTransaction) => unknown;

/** The internals of a database object of Drizzle's libSQL driver. */
export interface DrizzleInternals {
  readonly session: QuerySession & {
    transaction(
      run: Callback,
      config?: { readonly retries?: number | undefined },
    ): Promise<unknown>;
  };
}

interface DrizzleTransaction {
  readonly session: QuerySession & { readonly tx: NestingTransaction };
  transaction(run: Callback): Promise<unknown>;
}

/** Gives the transactions of one database object the option `retries`, and nested transactions that may be concurrent. */
export function adaptTransactions({ session }: DrizzleInternals): void {
  watchMethod(session, 'transaction');
  const transaction = session.transaction.bind(session);
  session.transaction = async (run, config) => {
    for (let retriesLeft = config?.retries ?? 0; ; retriesLeft--) {
      try {
        return await transaction((tx) => runOrRollBack(tx, run), config);
      } catch (error) {
        if (!(retriesLeft > 0 && mayRunAgain(error))) throw error;
      }
    }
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

/** Whether an error is transient and has left no changes behind. */
function mayRunAgain(error: unknown): boolean {
  const cause = quorateErrorOf(error);
  return cause?.retryable === true && cause.outcome !== 'unknown';
}
