import {
  quorateErrorOf,
  refuseUnknownOptions,
  setQuorateErrorOf,
} from '../../common/base/index.ts';
import { invalidArgument, withOutcome } from '../call-errors.ts';
import { checkOptions } from '../options.ts';
import { Attempt, type AttemptKind, mayRerunTransaction, withRetries } from './attempts.ts';

export interface RetryOptions {
  /** How many times the function may be run again. Conflicts are counted apart from other errors. Default 3. */
  readonly retries?: number | undefined;
}

/**
 * Calls `run`, which runs one transaction of an ORM, and calls it again if a transient error, such as a leader change or
 * a conflict, has rolled that transaction back. So `run` must have no side effects outside the transaction. It is never
 * repeated once the transaction has committed or may have, nor if it has begun none. The last retry of a concurrent
 * transaction takes the write lock, and so cannot conflict. Throws the error of the last run.
 *
 * If `run` fails after one of its transactions has committed, for example in a hook, `quorateErrorOf` never calls the
 * error retryable, and gives the outcome 'unknown' in place of 'rolled-back'.
 *
 * The transaction is found by async context. So put a queue or limiter around `retryTransaction`, not inside `run`. The
 * transactions of the synchronous drop-in drivers run on another thread, and are not repeated.
 * @example await retryTransaction(() => knex.transaction(placeOrder), { retries: 3 });
 */
export async function retryTransaction<T>(
  run: () => PromiseLike<T>,
  options: RetryOptions = {},
): Promise<T> {
  if (typeof run !== 'function' || typeof options !== 'object' || options === null) {
    throw invalidArgument(
      'retryTransaction takes a function and an object, as in retryTransaction(() => knex.transaction(work), { retries: 3 })',
    );
  }
  refuseUnknownOptions('retryTransaction()', options, ['retries']);
  const { retries = 3 } = options;
  checkOptions({ retries });
  let latest: Attempt | undefined;
  const attempt = (kind: AttemptKind): Promise<T> => {
    latest?.prepareRetry();
    latest = new Attempt(kind);
    return latest.run(run);
  };
  const mayRepeat = (error: unknown): boolean =>
    latest?.isRolledBack === true && mayRerunTransaction(quorateErrorOf(error));
  try {
    return await withRetries(retries, { attempt, mayRepeat, pausedMs: () => latest?.pausedMs });
  } catch (error) {
    throw latest?.mayHaveEffect ? asPartialFailure(error) : error;
  }
}

/** Corrects an error that invites the caller to repeat committed work. An ORM's error stays, since callers test its class. */
function asPartialFailure(error: unknown): unknown {
  const found = quorateErrorOf(error);
  if (found === undefined || !(found.retryable || found.outcome === 'rolled-back')) return error;
  const corrected = withOutcome(found, 'unknown', false);
  if (error === found) return corrected;
  setQuorateErrorOf(Object(error), corrected);
  return error;
}
