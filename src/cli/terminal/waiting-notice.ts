import process from 'node:process';
import { printable } from '../../common/base/index.ts';

/** Delay before the "waiting" message. After a longer silence, the user would think that the command hangs. */
const NOTICE_DELAY_MS = 2_000;

/**
 * Calls `run`, which sends requests to `servers`. If no answer comes for a while, prints to standard error which
 * servers are awaited. `run` can call `answered` to cancel that message.
 */
export async function withWaitingNotice<T>(
  servers: readonly string[],
  run: (answered: () => void) => Promise<T>,
): Promise<T> {
  const timer = setTimeout(() => {
    process.stderr.write(`quorate: waiting for an answer from ${printable(servers.join(', '))}\n`);
  }, NOTICE_DELAY_MS);
  const answered = (): void => clearTimeout(timer);
  try {
    return await run(answered);
  } finally {
    answered();
  }
}
