import { onAbort, QuorateError, withResolvers } from '../common/base/index.ts';

/** Rejects with the reason of the signal once that is aborted, even if `promise` never settles. */
export async function unlessAborted<T>(
  promise: Promise<T>,
  signal: AbortSignal | undefined,
): Promise<T> {
  const aborted = withResolvers<never>();
  const abort = (): void => aborted.reject(signal?.reason);
  const unlisten = onAbort(signal, abort);
  if (signal?.aborted) abort();
  try {
    // The race also handles a later failure of the promise, which would otherwise end the process.
    return await Promise.race([aborted.promise, promise]);
  } finally {
    unlisten();
  }
}

/**
 * Works like `AbortSignal.timeout`. In Node 20, such a signal and its time limit disappear if only `AbortSignal.any`
 * refers to it.
 */
export function timeLimit(ms: number): AbortSignal {
  const controller = new AbortController();
  const abort = (): void =>
    controller.abort(new Error(`no answer within ${Math.round(ms / 1000)} s`));
  setTimeout(abort, ms).unref();
  return controller.signal;
}

/** Throws ABORTED if the signal is aborted. `what` names the work, such as 'the restore'. */
export function checkAborted(signal: AbortSignal | undefined, what: string): void {
  if (signal?.aborted)
    throw new QuorateError('ABORTED', `${what} was aborted`, { cause: signal.reason });
}
