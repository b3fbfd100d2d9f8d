import { expect, test } from 'vitest';
import { QuorateError } from '../../common/base/index.ts';
import { FirstVoters, type FirstVotersOptions } from './first-voters.ts';

function setUp(options: Partial<FirstVotersOptions> = {}) {
  const world = { now: 0, voters: 1, lastIndex: 5, commit: 4, isDown: false, log: [] as string[] };
  const cluster = {
    leader: async () => ({ address: 'a:1' }),
    status: async () => {
      if (world.isDown) throw new QuorateError('TIMEOUT', 'no answer');
      return { ...world, members: Array(world.voters).fill({ role: 'voter' }) };
    },
  } as unknown as FirstVotersOptions['cluster'];
  const voters = new FirstVoters({
    peers: ['a:1', 'b:1', 'c:1', 'd:1'],
    cluster,
    clock: { now: () => world.now },
    log: (_level, text) => world.log.push(text),
    ...options,
  });
  return { world, voters };
}

test('the wait ends when the voters are committed, also while writes go on', async () => {
  const { world, voters } = setUp();
  expect(await voters.arePending()).toBe(true);
  world.voters = 3;
  expect(await voters.arePending()).toBe(true);
  Object.assign(world, { commit: 5, lastIndex: 9 });
  expect(await voters.arePending()).toBe(false);
  expect(world.log).toEqual([]);
});

test.each([false, true])('the wait has a limit (the leader is down: %s)', async (isDown) => {
  const { world, voters } = setUp();
  world.isDown = isDown;
  expect(await voters.arePending()).toBe(true);
  world.now = 10_000;
  expect([await voters.arePending(), await voters.arePending()]).toEqual([false, false]);
  expect(world.log).toEqual([expect.stringContaining('fewer than 3 voters')]);
});

test.each([{ peers: ['a:1', 'b:1'] }, { roles: 'manual' }, { roles: { voters: 1 } }] as const)(
  'no voters are awaited with %j',
  async (options) => {
    expect(await setUp(options).voters.arePending()).toBe(false);
  },
);
