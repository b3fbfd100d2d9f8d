import { expect, test } from 'vitest';
import { answering, MEMBERS } from '../../test/support/health/answers.ts';
import { logIndex } from '../common/base/index.ts';
import { assessCluster } from './health.ts';

function profileOf(version: string) {
  const commits = { count: 0, totalMs: 0, boundsMs: [], counts: [] };
  return { version, startedAt: 0, at: 0, commits };
}

test.each([
  ['0.9.0', '0.7.0', "runs Quorate 0.7.0, which does not work with the leader's 0.9.0: restart it"],
  ['0.9.1', '0.11.0', 'runs Quorate 0.11.0, which does not work'],
  ['0.9.0', '0.8.0', 'check the network between this member and the leader'],
  ['0.8.0', '0.7.0', 'check the network between this member and the leader'],
])('a leader of %s has no contact with a member of %s', (ofLeader, ofMember, advice) => {
  const followers = [
    { id: 2n, match: logIndex(20), state: 'pipeline', lag: 0 },
    { id: 3n, match: logIndex(0), state: 'silent', lag: 20 },
  ];
  const health = { caughtUpAgeMs: 60_000, roundTripAgeMs: 60_000, diskWaitMs: 0, limitMs: 5_000 };
  const answers = new Map([
    answering(1n, { profile: profileOf(ofLeader), followers }),
    answering(2n, { profile: profileOf(ofLeader) }),
    answering(3n, { profile: profileOf(ofMember), leader: undefined, health }),
  ]);
  const { members } = assessCluster({ members: MEMBERS, answers });
  expect(members[2].problem).toContain(advice);
});
