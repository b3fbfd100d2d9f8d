import { AsyncLocalStorage } from 'node:async_hooks';
import { pause, QuorateError } from '../../common/base/index.ts';
import { systemClock } from '../../common/platform/index.ts';

/** The internals of a `QueryRunner` that control its transaction. */
export interface TransactionControl {
  readonly isTransactionActive: boolean;
  /** 1 in a transaction, and one more for each savepoint. */
  transactionDepth: number;
  startTransaction(...args: unknown[]): Promise<void>;
  commitTransaction(): Promise<void>;
  rollbackTransaction(): Promise<void>;
}

/** Set within a rollback, and so within its subscribers, which may use the runner as they can with PostgreSQL. */
const rollingBack = new AsyncLocalStorage<RollbackGuard>();

/**
 * Refuses the statements of a runner whose transaction has failed. If one branch of a `Promise.all` fails, the others go
 * on, and whatever they sent after the ROLLBACK would commit alone.
 */
export class RollbackGuard {
  readonly #runner: TransactionControl;
  #isClosed = false;
  /** How `runCallback` has ended. Without it, the runner is the application's, which may use it again after a rollback. */
  #callback: 'returned' | 'failed' | undefined;

  constructor(runner: TransactionControl) {
    this.#runner = runner;
    const commit = runner.commitTransaction.bind(runner);
    const start = runner.startTransaction.bind(runner);
    const rollBack = runner.rollbackTransaction.bind(runner);
    runner.startTransaction = async (...args) => {
      this.check();
      await start(...args);
    };
    runner.commitTransaction = async () => {
      this.check();
      await commit();
      // What follows, such as a `save()` that nobody has awaited, is no part of the callback's transaction.
      if (!runner.isTransactionActive) this.#callback = undefined;
    };
    runner.rollbackTransaction = () => this.#rollBack(rollBack);
  }

  /** Throws TX_CLOSED if the caller may not use the runner. */
  check(): void {
    if (!this.#isClosed || rollingBack.getStore() === this) return;
    throw new QuorateError(
      'TX_CLOSED',
      "the query was sent after its transaction had failed. To run it outside the transaction, use the DataSource's own manager",
    );
  }

  /** Runs the callback of the one transaction for which TypeORM has created the runner. */
  async runCallback(callback: () => unknown): Promise<unknown> {
    try {
      const result = await callback();
      this.#callback = 'returned';
      return result;
    } catch (error) {
      this.#callback = 'failed';
      throw error;
    }
  }

  async #rollBack(rollBack: () => Promise<void>): Promise<void> {
    this.check();
    const runner = this.#runner;
    const isSavepoint = runner.transactionDepth > 1 && this.#callback !== 'failed';
    if (this.#isClosed || !runner.isTransactionActive || isSavepoint) return await rollBack();
    this.#isClosed = true;
    // If a branch has a savepoint open, TypeORM would roll back only that.
    runner.transactionDepth = Math.min(runner.transactionDepth, 1);
    try {
      await rollingBack.run(this, rollBack);
    } finally {
      if (this.#callback === undefined) await this.#reopen();
    }
  }

  async #reopen(): Promise<void> {
    // A branch may have got its answer together with the ROLLBACK. Its next statement comes in this turn of the event loop.
    await pause(systemClock, 0);
    this.#isClosed = false;
  }
}
