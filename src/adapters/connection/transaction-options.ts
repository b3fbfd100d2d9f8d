import type { TransactionOptions } from '../../client/public.ts';

/** Options for every transaction that an ORM or query builder begins. */
export interface OrmTransactionOptions extends Pick<TransactionOptions, 'idleMs' | 'timeoutMs'> {
  /**
   * A 'concurrent' transaction runs without the write lock, and fails with SQLITE_BUSY_SNAPSHOT if another write has
   * changed one of its results by the time it commits. `retryTransaction` then runs it again. Default 'write'.
   */
  readonly mode?: 'write' | 'concurrent' | undefined;
}
