import { expect, test } from 'vitest';
import { Cluster } from '../../../test/support/node/cluster.ts';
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

test('a new leader does not count its whole log as the lag of a member that stores nothing', async () => {
  const cluster = new Cluster();
  await cluster.three();
  for (let i = 0; i < 30; i++) await cluster.execute(1n, `SET a ${i}`);
  cluster.process(3n).disk.hang();
  await cluster.execute(1n, 'SET b 1');
  await cluster.until(cluster.node(1n).transfer(2n));
  await cluster.execute(2n, 'SET b 2');
  const { followers, lastIndex } = cluster.node(2n).status();
  const { lag } = followers.find(({ id }) => id === 3n) ?? {};
  expect(lag).toBeGreaterThan(0);
  expect(lag).toBeLessThanOrEqual(lastIndex - cluster.node(3n).status().stored);
});
