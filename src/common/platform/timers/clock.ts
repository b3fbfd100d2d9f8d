import type { Clock, Timer } from '../../base/index.ts';
import {
  clearImmediate,
  clearTimeout,
  performance,
  setImmediate,
  setTimeout,
} from './real-timers.ts';

/** Longest delay that `setTimeout` supports. Longer delays use several timers in a row. */
const DELAY_MS_MAX = 2 ** 31 - 1;
/** From this delay on, a timer asks for 1 ms more, since one that fires early has to wake its thread a second time. */
const COARSE_MS = 100;

/** Starts a timer that never fires early. `setTimeout` may fire 1 ms early, and waits at most 2^31 ms. */
function later(delayMs: number, run: () => void): Timer {
  const dueMs = performance.now() + delayMs;
  let isKept = true;
  let handle: NodeJS.Timeout;
  const fire = (): void => (performance.now() < dueMs ? arm() : run());
  const arm = (): void => {
    const leftMs = dueMs - performance.now();
    const askedMs = Math.ceil(leftMs) + (leftMs < COARSE_MS ? 0 : 1);
    handle = setTimeout(fire, Math.min(Math.max(askedMs, 0), DELAY_MS_MAX));
    if (!isKept) handle.unref();
  };
  arm();
  return {
    cancel: () => clearTimeout(handle),
    unref: () => {
      isKept = false;
      handle.unref();
    },
  };
}

/**
 * Calls `run` right after the pending events. `setTimeout` would wait at least a millisecond. This timer has no `unref`,
 * because the event loop would then sleep until some other event wakes it.
 */
function soon(run: () => void): Timer {
  const handle = setImmediate(run);
  return { cancel: () => clearImmediate(handle) };
}

/** The clock of this host. */
export const systemClock: Clock = {
  now: () => performance.now(),
  wallMs: () => Date.now(),
  after: (delayMs, run) => (delayMs <= 0 ? soon(run) : later(delayMs, run)),
};

/** Like `systemClock`, but for background work: its timers do not keep the process alive. */
export const backgroundClock: Clock = {
  ...systemClock,
  after: (delayMs, run) => {
    const timer = systemClock.after(delayMs, run);
    timer.unref?.();
    return timer;
  },
};
