import { expect, test } from 'vitest';
import { answering, MEMBERS, stateOf } from '../../test/support/health/answers.ts';
import { type HealthEvidence, overallReadiness, whyNotReady } from '../common/base/index.ts';
import { assessCluster } from './health.ts';
import { nodeReadiness } from './node-readiness.ts';

const RECENT = { caughtUpAgeMs: 900, roundTripAgeMs: 900, diskWaitMs: 3, limitMs: 5_000 };
const evidence = (changes: Partial<HealthEvidence> = {}) => ({ health: { ...RECENT, ...changes } });
const assessed = (...states: object[]) =>
  assessCluster({
    members: MEMBERS,
    answers: new Map(states.map((state, i) => answering(BigInt(i + 1), state))),
  });

test.each([
  [evidence({ diskWaitMs: 7_000 }), 'has not finished an operation for 7 s', 'serving'],
  [evidence({ diskWaitMs: 7_000, caughtUpAgeMs: 7_000 }), 'stalled disk', 'not-ready'],
  [evidence({ caughtUpAgeMs: 9_000 }), 'lacks writes of the last 9 s', 'not-ready'],
  [evidence({ caughtUpAgeMs: undefined }), 'still catching up', 'not-ready'],
  [evidence({ roundTripAgeMs: 6_000 }), 'no contact with the leader for 6 s', 'not-ready'],
  [evidence({ roundTripAgeMs: undefined }), 'no contact with the leader yet', 'not-ready'],
  [{ ...evidence(), diskFull: true }, 'full disk', 'serving'],
  [{ ...evidence(), quarantined: true }, 'lost data', 'not-ready'],
])('the status and the health checks agree on %j (M31)', (facts, reason, state) => {
  const { ok, summary, members } = assessed(evidence(), evidence(), facts);
  expect(ok).toBe(false);
  expect(summary).toContain('2 of 3 voters are healthy. The cluster CANNOT survive');
  expect(members[2].problem).toContain(reason);
  const readiness = nodeReadiness({ ...stateOf(3n), ...facts });
  expect(readiness.state).toBe(state);
  const waiting = { state: 'waiting', reason: 'older instances' } as const;
  expect(whyNotReady(overallReadiness([readiness, waiting]))).toContain(reason);
});

test('the status does not say that writes work under a leader whose disk has stalled', () => {
  const verdict = assessed(evidence({ diskWaitMs: 6_000 }), evidence(), evidence());
  expect(verdict).toMatchObject({ ok: false, writes: false });
  expect(verdict.summary).toMatch(/^THE LEADER IS NOT HEALTHY/);
});

test('a member that reports no evidence is judged by what the leader sees', () => {
  const [two, three] = stateOf(1n).followers;
  const followers = [
    { ...two, ...evidence() },
    { ...three, ...evidence({ caughtUpAgeMs: 8_000 }) },
  ];
  const unknown = { health: undefined };
  const { members, warnings } = assessed({ followers }, unknown, unknown);
  expect(warnings).toEqual([]);
  expect(assessed(unknown, unknown, {}).warnings.join()).toContain(
    ':9001, 127.0.0.1:9002, because',
  );
  expect(members.map(({ stores }) => stores)).toEqual([true, true, false]);
});

test('a node stays ready during an election, but not without a leader or a cluster', () => {
  const reason = (changes: object) =>
    whyNotReady(nodeReadiness({ ...stateOf(2n), ...evidence(), ...changes }));
  const cutOff = { leader: undefined, ...evidence({ roundTripAgeMs: 10_000 }) };
  expect(reason({})).toBe('');
  expect(reason({ leader: undefined })).toBe('');
  expect(reason(cutOff)).toContain('no leader');
  expect(reason({ ...cutOff, memberRole: 'spare' })).toBe('');
  const lostSpare = { memberRole: 'spare', ...evidence({ roundTripAgeMs: 14_000 }) };
  expect(reason(lostSpare)).toContain('no contact with the leader for 14 s');
  expect(reason({ memberRole: undefined })).toContain('not a member');
});

test('followers that do not reach each other write, but cannot survive a failure', () => {
  const verdict = assessed({}, { unreachableVoters: [3n] }, { unreachableVoters: [2n] });
  expect(verdict).toMatchObject({ ok: false, writes: true });
  expect(verdict.summary).toContain('CANNOT survive a failure');
  expect(verdict.members[1].problem).toContain('cannot reach 127.0.0.1:9003');
  const readiness = nodeReadiness({ ...stateOf(2n), ...evidence(), unreachableVoters: [3n] });
  expect(readiness.state).toBe('serving');
  expect(whyNotReady(readiness)).toContain('cannot reach a running voter');
});

test('a node that others name as their leader is none if it says so itself', () => {
  const verdict = assessed({ role: 'follower', leader: undefined, followers: [] }, {}, {});
  expect(verdict).toMatchObject({ reads: false, writes: false });
  expect(verdict.summary).toMatch(/^NO LEADER/);
});

test('lease reads without a lease are a warning, and the cluster stays OK', () => {
  const slow = { noLeaseReason: 'the reason' };
  expect(assessed({}, slow, slow)).toMatchObject({
    ok: true,
    warnings: [expect.stringMatching(/127.0.0.1:9002, 127.0.0.1:9003 get no lease.*the reason$/)],
  });
});
