import process from 'node:process';
import { systemClock } from './timers/clock.ts';

/**
 * Ctrl-C and systemd signal every process of a group, and npm passes its signal on to its child as well. So a signal
 * that follows the first within this many ms is a copy of it.
 */
const COPY_MS = 1_000;
const SIGNALS = ['SIGTERM', 'SIGINT'] as const;

/**
 * Calls `stop` at the first SIGTERM or SIGINT, and ignores its copies. A later signal ends the process in the default
 * way, unless `afterCopies` adds a listener for it. Returns a function that stops waiting for the first signal.
 */
export function onStopSignal(
  stop: (signal: NodeJS.Signals) => void,
  afterCopies?: () => void,
): () => void {
  let hasArrived = false;
  const remove = (): void => {
    for (const signal of SIGNALS) process.off(signal, listener);
  };
  const listener = (signal: NodeJS.Signals): void => {
    if (hasArrived) return;
    hasArrived = true;
    const copies = systemClock.after(COPY_MS, () => {
      afterCopies?.();
      remove();
    });
    copies.unref?.();
    stop(signal);
  };
  for (const signal of SIGNALS) process.on(signal, listener);
  return () => {
    if (!hasArrived) remove();
  };
}
