import { expect, test } from 'vitest';
import { FIRST_RESTORED_INDEX } from './restored-directory.ts';
import { followersOf } from './status.ts';

test('the lag of an empty member is at most the length of the log, although a recovered log starts at a high index', () => {
  const raft = {
    log: { firstIndex: FIRST_RESTORED_INDEX + 1, lastIndex: FIRST_RESTORED_INDEX + 20 },
    followers: [
      { id: 2n, match: 0, state: 'snapshot', heardAt: 1 },
      { id: 3n, match: FIRST_RESTORED_INDEX + 15, state: 'pipeline', heardAt: 1 },
    ],
  } as unknown as Parameters<typeof followersOf>[0];
  const health = { of: () => ({ diskWaitMs: 0, limitMs: 5_000 }) };
  expect(followersOf(raft, health, 0).map(({ lag }) => lag)).toEqual([20, 5]);
});
