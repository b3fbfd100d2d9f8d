import process from 'node:process';

/** Calls `run` with a signal that the first SIGINT or SIGTERM aborts. A second one kills the process. */
export async function interruptible<T>(
  run: (signal: AbortSignal, stop: () => void) => Promise<T>,
): Promise<T> {
  const abort = new AbortController();
  const stop = (): void => {
    release();
    abort.abort();
  };
  const release = (): void => {
    process.off('SIGINT', stop);
    process.off('SIGTERM', stop);
  };
  process.on('SIGINT', stop);
  process.on('SIGTERM', stop);
  try {
    return await run(abort.signal, stop);
  } finally {
    release();
  }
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
      return 130;
    }),
  );
}
