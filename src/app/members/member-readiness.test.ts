import { expect, test } from 'vitest';
import { TestClock } from '../../../test/fakes/test-clock.ts';
import { stateOf } from '../../../test/support/health/answers.ts';
import type { Client } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import type { NodeStatus } from '../../core/node/index.ts';
import { MemberReadiness } from './member-readiness.ts';

const STALLED = {
  health: { caughtUpAgeMs: 0, roundTripAgeMs: 0, diskWaitMs: 60_000, limitMs: 5_000 },
};

/** Returns the answer of `/available` on a voter whose disk has stalled, while the others are in this state. */
async function answerBeside(others: object | 'down'): Promise<string> {
  const status = async (address: string) => {
    if (others === 'down') throw new QuorateError('TIMEOUT', 'no answer');
    return stateOf(BigInt(address.at(-1) ?? ''), others);
  };
  const readiness = new MemberReadiness(
    { status } as unknown as Client['cluster'],
    new TestClock(),
  );
  const own = stateOf(2n, STALLED) as unknown as NodeStatus;
  return readiness.whyUnavailable(own, await readiness.of(own));
}

test('a voter whose disk has stalled is unavailable, so that no other one is evicted', async () => {
  expect(await answerBeside({})).toContain('disk');
});

test.each([
  STALLED,
  { readiness: { state: 'waiting', reason: 'for older instances' } },
  'down' as const,
])('it stays available for reads if no other voter is: %j', async (others) => {
  expect(await answerBeside(others)).toBe('');
});
