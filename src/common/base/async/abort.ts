/** Functions to call when a signal is aborted. */
const listeners = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Calls `abort` when the signal is aborted, until the returned function is called. All calls share a listener:
 * applications use one signal for many statements, and Node reports more than ten listeners as a leak.
 */
export function onAbort(signal: AbortSignal | undefined, abort: () => void): () => void {
  if (signal === undefined) return () => undefined;
  const known = listeners.get(signal);
  const calls = known ?? new Set();
  if (known === undefined) listeners.set(signal, calls);
  if (calls.size === 0) signal.addEventListener('abort', runAll);
  calls.add(abort);
  return () => {
    if (calls.delete(abort) && calls.size === 0) signal.removeEventListener('abort', runAll);
  };
}

function runAll(this: AbortSignal): void {
  const calls = listeners.get(this) ?? [];
  listeners.delete(this);
  this.removeEventListener('abort', runAll);
  for (const abort of calls) abort();
}
