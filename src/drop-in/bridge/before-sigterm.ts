import { constants } from 'node:os';
import process from 'node:process';
import { isMainThread } from 'node:worker_threads';
import type { Settings } from '../settings.ts';
import { Bridge } from './bridge.ts';

let isWatching = false;

/**
 * Stops the embedded node before a SIGTERM ends the process, so that it completes its backups. A listener keeps the signal
 * from ending synchronous code, so there is none without backups, and a standby must have finished waiting.
 */
export function completeBackupsOnSigterm({ node }: Settings): void {
  if (isWatching || !isMainThread || node?.backup === undefined) return;
  isWatching = true;
  beforeSigterm(() => Bridge.stopAll());
}

/**
 * Calls `run` before a SIGTERM ends the process in the default way. The listener exists only while the program has none,
 * because packages such as signal-exit count the listeners, remove their own, and raise the signal again.
 */
function beforeSigterm(run: () => void): void {
  let hasArrived = false;
  const own = (): void => {
    hasArrived = true;
    run();
    process.off('SIGTERM', own);
    process.kill(process.pid, 'SIGTERM');
    // The first process of a container survives that signal.
    process.exit(128 + constants.signals.SIGTERM);
  };
  const update = (): void => {
    const count = process.listenerCount('SIGTERM');
    if (count > 1) process.off('SIGTERM', own);
    else if (count === 0 && !hasArrived) process.on('SIGTERM', own);
  };
  // This event comes before the listener is added.
  process.on('newListener', (event) => event === 'SIGTERM' && queueMicrotask(update));
  process.on('removeListener', (event) => event === 'SIGTERM' && update());
  update();
}
