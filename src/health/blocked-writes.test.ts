import { expect, test } from 'vitest';
import type { Availability } from './availability.ts';
import { withBlockedWrites } from './blocked-writes.ts';

const WORKS: Availability = {
  ok: true,
  reads: true,
  writes: true,
  summary: 'reads and writes work',
};
const HOLDER = {
  id: 'a-1',
  node: 'n:1',
  state: 'holding',
  client: 'web',
  ageMs: 5_000,
  idleMs: 0,
  sql: '',
} as const;

test('each database gets one finding, with the remedy for its holder or its queue', () => {
  const { ok, summary } = withBlockedWrites(WORKS, {
    blockers: [{ ...HOLDER, database: 'a' }],
    longQueues: ['a', 'b'].map((database) => ({ database, waiting: 30, waitedMs: 9_000 })),
  });
  expect(ok).toBe(false);
  expect(summary.split('\n')).toEqual([
    expect.stringMatching(/^WRITES TO a ARE BLOCKED: web holds .*quorate cancel a-1/),
    expect.stringMatching(/^WRITES TO b ARE DELAYED: .*30 writes are waiting.*batches/),
    'Otherwise, reads and writes work',
  ]);
});
