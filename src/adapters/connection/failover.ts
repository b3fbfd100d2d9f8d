import { databaseHandleOf, type Transactional, wasIdle } from '../../client/index.ts';
import { QuorateError, type QuorateErrorOptions } from '../../common/base/index.ts';

/** The codes with which a call fails when its leader is lost or steps down. */
const FAILOVER: ReadonlySet<string> = new Set([
  'CONNECTION_LOST',
  'LEADERSHIP_LOST',
  'LEADERSHIP_TRANSFER',
  'NODE_STOPPED',
  'NOT_LEADER',
  'OUTCOME_UNKNOWN',
  'STREAM_NOT_FOUND',
  'TX_ABORTED',
]);

export function isFailover(error: unknown): error is QuorateError {
  return error instanceof QuorateError && FAILOVER.has(error.code);
}

export function hasUnknownOutcome(error: unknown): error is QuorateError {
  return error instanceof QuorateError && error.outcome === 'unknown';
}

/** Whether a call had no effect, and failed only because its leader was lost or this process stood still. */
export function isRepeatable(error: unknown): boolean {
  if (!(error instanceof QuorateError) || error.outcome === 'unknown') return false;
  return wasIdle(error) || (isFailover(error) && error.retryable);
}

/** Returns a copy of an error in which some properties are replaced. */
export function withDetails(error: QuorateError, details: QuorateErrorOptions): QuorateError {
  return new QuorateError(error.code, error.message, { ...error, cause: error.cause, ...details });
}

/** Returns the error of a call that is known to have had no effect. After a failover the call may be repeated. */
export function withoutEffect(error: QuorateError): QuorateError {
  // Loggers print the causes too, and that of an unknown outcome would contradict this error.
  const cause = error.outcome === 'unknown' ? error.cause : error;
  const known = { outcome: 'rolled-back', retryable: true, cause } as const;
  if (error.code === 'TIMEOUT' || error.code === 'ABORTED') {
    const text = 'the call timed out or was aborted, and its changes were rolled back';
    return new QuorateError(error.code, text, { ...known, retryable: error.code === 'TIMEOUT' });
  }
  return new QuorateError(
    'TX_ABORTED',
    'the leader was lost, and the changes were rolled back',
    known,
  );
}

/** Rethrows the error of a write that has not been sent, or whose transaction will be rolled back. */
export function notCommitted(error: unknown): never {
  if (!(error instanceof QuorateError) || error.outcome === 'rolled-back') throw error;
  throw withDetails(error, { outcome: 'rolled-back', cause: error });
}

/** Rethrows the error of a call that has no lasting effect, so that an unknown outcome does not keep it from a retry. */
export function harmlessToRepeat(error: unknown): never {
  throw isFailover(error) && error.outcome === 'unknown' ? withoutEffect(error) : error;
}

/**
 * Calls `attempt` until it succeeds or fails with an error that `mayRepeat` rejects. Gives up with the last error once
 * the database's `timeoutMs` has passed since the first failure, or `signal` is aborted.
 */
export async function repeating<T>(
  database: Transactional<object>,
  mayRepeat: (error: unknown) => boolean,
  signal: AbortSignal | undefined,
  attempt: () => Promise<T>,
): Promise<T> {
  let failure: unknown;
  try {
    return await attempt();
  } catch (error) {
    if (!mayRepeat(error)) throw error;
    failure = error;
  }
  const handle = databaseHandleOf(database);
  if (handle.closed || handle.isClosing) throw failure;
  const call = handle.begin({ signal });
  try {
    for (let attempts = 0; ; attempts++) {
      await handle.context.tracker.backoff(attempts, call).catch(() => Promise.reject(failure));
      try {
        return await attempt();
      } catch (error) {
        if (!mayRepeat(error)) throw error;
        failure = error;
      }
    }
  } finally {
    handle.finish(call);
  }
}
