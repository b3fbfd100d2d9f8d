import process from 'node:process';
import { onStopSignal } from '../../app/index.ts';

export const INTERRUPTED_CODE = 130;

/**
 * Calls `run` with a signal that the first SIGINT or SIGTERM aborts. One after that, a second or more later, kills the process.
 * SIGHUP aborts it too, so that `run` removes its temporary files, which may be decrypted.
 */
export async function interruptible<T>(
  run: (signal: AbortSignal, stop: () => void) => Promise<T>,
): Promise<T> {
  const abort = new AbortController();
  const release = onStopSignal(() => abort.abort());
  const stop = (): void => {
    release();
    abort.abort();
  };
  const hangUp = (): void => {
    // Writes to a closed terminal fail, which would end the process before it has cleaned up.
    ignoreOutputErrors();
    abort.abort();
  };
  // The progress line may meet the closed terminal before the signal arrives.
  const ignore = (): void => undefined;
  process.stderr.on('error', ignore);
  process.on('SIGHUP', hangUp);
  try {
    return await run(abort.signal, stop);
  } finally {
    release();
    process.stderr.off('error', ignore);
    process.off('SIGHUP', hangUp);
  }
}

/** Lets the process go on if its output cannot be written. Otherwise a command then ends at once. */
export function ignoreOutputErrors(): void {
  for (const output of [process.stdout, process.stderr])
    output.removeAllListeners('error').on('error', () => undefined);
}

/** Like `interruptible`, but also aborts when standard output is closed, as in `… --watch | head`. */
export async function untilStopped<T>(run: (signal: AbortSignal) => Promise<T>): Promise<T> {
  return await interruptible(async (signal, stop) => {
    // Never remove this listener: later writes to the closed stdout also emit 'error', which would be uncaught.
    process.stdout.on('error', stop);
    return await run(signal);
  });
}

/** Calls `run` and resolves to its exit code. After Ctrl-C, prints `describeProgress()` (what was done so far) and gives 130. */
export function stoppable(
  run: (signal: AbortSignal) => Promise<number>,
  describeProgress: () => string,
): Promise<number> {
  return untilStopped((signal) =>
    run(signal).catch((error: unknown) => {
      if (!signal.aborted) throw error;
      console.error(`quorate: stopped; ${describeProgress()}`);
      return INTERRUPTED_CODE;
    }),
  );
}
