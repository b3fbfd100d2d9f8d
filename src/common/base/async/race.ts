import type { Clock } from '../interfaces/clock.ts';

/** The races that wait for each promise. An entry goes when its promise settles. */
const races = new WeakMap<Promise<unknown>, Set<() => void>>();

/**
 * Like `Promise.race`, for a promise `lasting` that may stay pending through any number of races. `Promise.race` would
 * attach each of them to that promise, and so keep them and their results in memory until it settles.
 */
export function raceAgainst<T, L>(brief: Promise<T>, lasting: Promise<L>): Promise<T | L> {
  return new Promise((resolve, reject) => {
    const onSettled = (): void => resolve(lasting);
    brief.then(resolve, reject).then(() => waiting.delete(onSettled));
    const waiting = races.get(lasting) ?? watch(lasting);
    waiting.add(onSettled);
  });
}

function watch(lasting: Promise<unknown>): Set<() => void> {
  const waiting = new Set<() => void>();
  const notify = (): void => {
    races.delete(lasting);
    for (const onSettled of waiting) onSettled();
  };
  races.set(lasting, waiting);
  lasting.then(notify, notify);
  return waiting;
}

/** Waits for `work`, which must not reject, but no longer than `limitMs`. The work itself goes on. */
export function waitAtMost(clock: Clock, limitMs: number, work: Promise<unknown>): Promise<void> {
  return new Promise((resolve) => {
    const timer = clock.after(limitMs, resolve);
    void work.then(() => {
      timer.cancel();
      resolve();
    });
  });
}
