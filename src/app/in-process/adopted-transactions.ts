import type { LocalQuery, LocalTransaction, TransactionOrigin } from '../../client/index.ts';
import { StatementRecorder } from '../../common/metrics/index.ts';
import { FastPaths, needsProof } from '../../common/paths/index.ts';
import { requireStack } from '../../common/wasm/index.ts';
import type { StatementResult } from '../../common/wire/index.ts';
import type { Forks, ReadEnvironment } from '../../core/machine/index.ts';
import { transactionForks, transactionOn } from './fork-transaction.ts';

export interface AdoptedTransaction extends Pick<LocalTransaction, 'run' | 'leave' | 'end'> {
  /** Compiles a statement. Returns undefined if another thread must do that, or report the error. */
  describe(
    sql: string,
  ): { readonly columns: readonly string[]; readonly readonly: boolean } | undefined;
}

/** Runs write transactions on this thread, whose write lock a client on another thread of the process has borrowed. */
export class AdoptedTransactions {
  readonly #forks: Forks;
  readonly #paths = new FastPaths();
  readonly #sampling: StatementRecorder;

  constructor(environment: ReadEnvironment) {
    this.#forks = transactionForks(environment);
    this.#sampling = new StatementRecorder(environment.clock);
  }

  /** Returns undefined if this thread cannot read the version with which the transaction has begun. */
  adopt(origin: TransactionOrigin): AdoptedTransaction | undefined {
    const { database, grant, followerIndex } = origin;
    const fork =
      followerIndex === undefined
        ? this.#forks.write(database, grant)
        : this.#forks.follow(database, grant, followerIndex);
    if (fork === undefined) return undefined;
    const describe: AdoptedTransaction['describe'] = (sql) => {
      // Only running a statement loads the schema with the fast path's limits lifted.
      if (fork.run('SELECT 1', 'extension', () => true) === 'declined') return undefined;
      const answer = fork.answer({ action: 'describe', sql }, 'extension');
      const end = typeof answer === 'string' ? undefined : answer.end;
      return end?.kind === 'described' ? end.description : undefined;
    };
    return { ...transactionOn(fork, origin), describe };
  }

  /** Whether a transaction may try a statement. Throws a RangeError if the application has nearly filled the stack. */
  takes({ sql, parameters }: LocalQuery): boolean {
    requireStack();
    const work = { action: 'statement', sql, parameters } as const;
    return this.#paths.takes('application-transaction', work, 'borrowed');
  }

  /** Whether the application may see a result only once the leader has proved that it still leads (M6). */
  needsProof(result: StatementResult): boolean {
    return needsProof(result);
  }

  /** Returns the weight of a statement in the node's statistics; 0 = it is left out. */
  drawWeight(): number {
    return this.#sampling.draw();
  }
}
