import { expect, test } from 'vitest';
import { answering, MEMBERS } from '../../../test/support/health/answers.ts';
import type { LogDowngradeState } from '../../common/metrics/index.ts';
import { assessCluster } from '../health.ts';

function progress(...states: (LogDowngradeState | undefined)[]) {
  const answers = new Map(
    states.map((logDowngrade, i) => answering(MEMBERS[i].id, { logDowngrade })),
  );
  return assessCluster({ members: MEMBERS, answers }).logDowngrade;
}

test('a downgrade is done only when each member says so, or has nothing to convert', () => {
  expect(progress('off', 'off', undefined)).toBeUndefined();
  expect(progress('done', 'done', undefined)).toEqual({ done: true, waitingFor: [] });
  expect(progress('pending', 'off')).toEqual({
    done: false,
    waitingFor: [
      '127.0.0.1:9001 is converting its log, or waits for the backup that follows',
      '127.0.0.1:9002 runs without --raft-log-format 1',
      '127.0.0.1:9003 does not answer',
    ],
  });
});
