import process from 'node:process';
import { systemClock } from '../../common/platform/index.ts';

/** How long the application's handlers of SIGTERM may take, in ms. Until it has ended, nothing restarts the member. */
const HANDLERS_MS = 30_000;

/**
 * Ends a process whose node has failed, with exit code 1. The application's handlers of SIGTERM run first. The process
 * must not die of that signal, which a service manager takes for a clean stop.
 */
export function endAfterFailure(): void {
  const exit = (): never => process.exit(1);
  // NestJS and signal-exit end by removing their handler and raising the signal again.
  process.on('removeListener', () => {
    if (process.listenerCount('SIGTERM') === 0) process.on('SIGTERM', exit);
  });
  systemClock.after(HANDLERS_MS, exit).unref?.();
  if (!process.emit('SIGTERM', 'SIGTERM')) exit();
}
