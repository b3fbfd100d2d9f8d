import { afterEach, expect, test, vi } from 'vitest';
import { repeatWhileVisible } from './live.ts';

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

test('a tab that is shown again during a poll does not poll twice as often afterwards', async () => {
  vi.useFakeTimers();
  const page = Object.assign(new EventTarget(), { hidden: false });
  vi.stubGlobal('document', page);
  repeatWhileVisible(() => new Promise((resolve) => setTimeout(resolve, 100)));
  page.dispatchEvent(new Event('visibilitychange'));
  await vi.advanceTimersByTimeAsync(1_000);
  expect(vi.getTimerCount()).toBe(1);
});
