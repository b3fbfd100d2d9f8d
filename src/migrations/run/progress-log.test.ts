import { expect, test } from 'vitest';
import { progressLog } from './progress-log.ts';

test('a long migration is logged every ten seconds, and a short one never', () => {
  const lines: string[] = [];
  let now = 0;
  const listen = progressLog((_, message) => void lines.push(message), { now: () => now }, 'app');
  for (; now <= 25_000; now += 1_000) {
    const name = now < 5_000 ? '1_short' : '2_long';
    const progress = { done: now, stage: 'copying', remaining: 30_000 - now } as const;
    listen({ kind: 'batch', namespace: 'app', name, ...progress });
  }
  expect(lines).toEqual([
    'migration 2_long is still running: copying for 10 s: 15000 rows copied online, about 15000 left to copy or check',
    'migration 2_long is still running: copying for 20 s: 25000 rows copied online, about 5000 left to copy or check',
  ]);
});
