import { once } from 'node:events';
import { runInNewContext } from 'node:vm';
import { Worker } from 'node:worker_threads';
import { afterEach, expect, test, vi } from 'vitest';
import { collectGarbage, limitGarbage } from './garbage.ts';

const MB = 2 ** 20;

test('garbage is collected without exposing a global gc() to the application', async () => {
  const forgotten = new WeakRef(new Uint8Array(MB));
  // A WeakRef keeps its target until the turn ends.
  await new Promise((resolve) => setTimeout(resolve, 0));
  collectGarbage();
  expect(forgotten.deref()).toBeUndefined();
  expect(runInNewContext('typeof gc')).toBe(typeof globalThis.gc);
});

test('a collection does not fail when another thread ends its own at that moment', async () => {
  const ending = `
    require('node:worker_threads').parentPort.postMessage('begins');
    for (;;) require('node:v8').setFlagsFromString('--no-expose-gc');`;
  const other = new Worker(ending, { eval: true, execArgv: [] });
  try {
    await once(other, 'message');
    for (let i = 0; i < 5; i++) expect(collectGarbage).not.toThrow();
  } finally {
    await other.terminate();
  }
});

afterEach(() => void vi.useRealTimers());

/** A thread whose collections leave 40 MB of buffers. */
function limited(workingBytes: number) {
  vi.useFakeTimers();
  const state = { buffers: 0, heap: 10 * MB, workedMs: 0, collections: 0 };
  const used = limitGarbage(workingBytes, {
    collect() {
      state.collections++;
      state.buffers = Math.min(state.buffers, 40 * MB);
    },
    memory: () => ({ external_memory: state.buffers, total_heap_size: state.heap }),
    workedMs: () => state.workedMs,
    now: () => Date.now(),
  });
  return { state, used };
}

test('garbage is collected once when a thread becomes idle, but not while it is busy and below its limit', () => {
  const { state, used } = limited(1000 * MB);
  const collectionsAfter = (megabytes: number, workMs: number) => {
    state.buffers = megabytes * MB;
    state.workedMs += workMs;
    used();
    vi.advanceTimersToNextTimer();
    return state.collections;
  };
  expect(collectionsAfter(100, 2_700)).toBe(0);
  expect(collectionsAfter(100, 30)).toBe(1);
  expect(collectionsAfter(40, 0)).toBe(1);
  expect(collectionsAfter(50, 30)).toBe(1);
  expect(collectionsAfter(70, 30)).toBe(2);
});

test('under light work, a little garbage is collected within a minute', () => {
  const { state } = limited(1000 * MB);
  state.buffers = 5 * MB;
  vi.advanceTimersByTime(57_000);
  expect(state.collections).toBe(0);
  vi.advanceTimersByTime(3_000);
  expect(state.collections).toBe(1);
  vi.advanceTimersByTime(600_000);
  expect(state.collections).toBe(1);
});

test('garbage of a busy thread is collected when memory has grown by the limit, or by a quarter of a large heap', () => {
  const { state, used } = limited(8 * MB);
  const collectionsAfter = (megabytes: number) => {
    state.buffers = megabytes * MB;
    vi.advanceTimersByTime(5);
    used();
    return state.collections;
  };
  expect([7, 60, 47, 48].map(collectionsAfter)).toEqual([0, 1, 1, 2]);
  // V8 has freed some by itself.
  expect([20, 27, 28].map(collectionsAfter)).toEqual([2, 2, 3]);
  state.heap = 200 * MB;
  expect([28, 77, 78].map(collectionsAfter)).toEqual([4, 4, 5]);
});

test.each([
  [4, 4],
  [40, 20],
  [1000, 50],
])('with a limit of %i MB, a busy thread checks its memory every %i ms', (megabytes, ms) => {
  const { state, used } = limited(megabytes * MB);
  used();
  state.buffers = 2000 * MB;
  vi.advanceTimersByTime(ms - 1);
  used();
  expect(state.collections).toBe(0);
  vi.advanceTimersByTime(1);
  used();
  expect(state.collections).toBe(1);
});
