import { type AttemptKind, watchMethod, withRetries } from '../../client/index.ts';
import { quorateErrorOf } from '../../common/base/public.ts';
import type { LibraryClient } from '../libsql/libsql-client.ts';
import type { NestingTransaction } from '../libsql/libsql-transaction.ts';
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
export function adaptTransactions({ session }: DrizzleInternals, client: LibraryClient): void {
  watchMethod(session, 'transaction');
  const { transaction } = session;
  // Drizzle passes no mode to its client, which a transaction uses only to begin.
  const concurrentSession = (kind: AttemptKind): typeof session =>
    Object.create(session, {
      client: { value: { transaction: () => client.transaction('concurrent', kind) } },
    });
  session.transaction = (run, config) => {
    const attempt = (kind: AttemptKind): Promise<unknown> => {
      const on = config?.mode === 'concurrent' ? concurrentSession(kind) : session;
      return transaction.call(on, (tx) => runOrRollBack(tx, run), config);
    };
    return withRetries(config?.retries ?? 0, attempt, mayRunAgain);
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
