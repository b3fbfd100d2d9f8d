import process from 'node:process';
import { expect, test } from 'vitest';
import { backgroundClock } from './clock.ts';

function isAwaitedByEventLoop(delayMs: number): boolean {
  const before = process.getActiveResourcesInfo().length;
  const timer = backgroundClock.after(delayMs, () => undefined);
  const after = process.getActiveResourcesInfo().length;
  timer.cancel();
  return after > before;
}

test('background work that is due later does not keep the process alive', () => {
  expect(isAwaitedByEventLoop(1_000)).toBe(false);
});

test('the event loop does not sleep while background work is due at once', () => {
  expect(isAwaitedByEventLoop(0)).toBe(true);
});
