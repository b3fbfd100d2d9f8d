import { Worker } from 'node:worker_threads';
import { expect, test } from 'vitest';
import { logIndex } from '../../common/base/index.ts';
import type { Node } from '../../core/node/index.ts';
import { keepCurrent, nowMs, SharedFreshness } from './shared-freshness.ts';

test('the age is unknown until the freshness has been written', () => {
  expect(new SharedFreshness().read()).toEqual({
    applied: 0,
    commit: 0,
    freshAtMs: Number.NEGATIVE_INFINITY,
    state: 'attached',
  });
});

test('each thread reads what the other one writes', () => {
  const writer = new SharedFreshness();
  const reader = new SharedFreshness(writer.buffer);
  const before = nowMs();
  writer.write({ applied: logIndex(2 ** 40), lag: 3, ageMs: 50, state: 'attached' });
  expect(reader.read()).toMatchObject({ applied: 2 ** 40, commit: 2 ** 40 + 3 });
  expect(reader.read().freshAtMs).toBeGreaterThan(before - 51);
  expect(reader.read().freshAtMs).toBeLessThanOrEqual(nowMs() - 50);
  writer.write({
    applied: logIndex(5),
    lag: 0,
    ageMs: Number.POSITIVE_INFINITY,
    state: 'attached',
  });
  expect(reader.read().freshAtMs).toBe(Number.NEGATIVE_INFINITY);
});

test('threads agree on the time', async () => {
  const before = nowMs();
  const source = `require('node:worker_threads').parentPort.postMessage(Number(process.hrtime.bigint()) / 1e6)`;
  const worker = new Worker(source, { eval: true });
  const there = await new Promise<number>((resolve) => worker.once('message', resolve));
  await worker.terminate();
  expect(there).toBeGreaterThanOrEqual(before);
  expect(there).toBeLessThanOrEqual(nowMs());
});

test('the freshness is written at once and after every possible change', () => {
  const word = new SharedFreshness();
  let staleness: ReturnType<Node['freshness']> = {
    applied: logIndex(7),
    ageMs: Number.POSITIVE_INFINITY,
    lag: 2,
    state: 'unusable',
  };
  const listeners = new Set<(freshness: typeof staleness) => void>();
  keepCurrent(word, {
    freshness: () => staleness,
    onFreshness: (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
  });
  expect(word.read()).toEqual({
    applied: 7,
    commit: 9,
    freshAtMs: Number.NEGATIVE_INFINITY,
    state: 'unusable',
  });
  staleness = { applied: logIndex(9), ageMs: 0, lag: 4, state: 'attached' };
  for (const listener of listeners) listener(staleness);
  expect(word.read()).toMatchObject({ applied: 9, commit: 13, state: 'attached' });
  expect(word.read().freshAtMs).toBeLessThanOrEqual(nowMs());
});
