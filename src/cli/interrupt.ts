import process from 'node:process';

/** While something runs, the first SIGINT or SIGTERM ends it properly, and a second one ends the process. */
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

/** Does the same, and also ends when nobody reads the output any more, as in `… --watch | head`. */
export async function untilStopped<T>(run: (signal: AbortSignal) => Promise<T>): Promise<T> {
  return await interruptible(async (signal, stop) => {
    // The listener stays, because later writes fail as well.
    process.stdout.on('error', stop);
    return await run(signal);
  });
}

/** Does the same for work that throws when it is stopped. Resolves to the exit code. `left`: what has been done then. */
export function stoppable(
  run: (signal: AbortSignal) => Promise<number>,
  left: () => string,
): Promise<number> {
  return untilStopped((signal) =>
    run(signal).catch((error: unknown) => {
      if (!signal.aborted) throw error;
      console.error(`quorate: stopped; ${left()}`);
      return 130;
    }),
  );
}
