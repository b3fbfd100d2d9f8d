import { expect, test } from 'vitest';
import { History } from './history.ts';
import type { ClusterReport, MemberReport } from './public.ts';

const ANSWERED = { totalMs: 0, boundsMs: [1, 10, 100] };
const NOTHING = { ...ANSWERED, count: 0, counts: [0, 0, 0, 0] };

/** The leader n1, as the page of the follower n2 hears of it. `said`: when the leader has counted. */
function report(at: number, said: number, transactions: number, counts: number[]): ClusterReport {
  const commits = { ...ANSWERED, count: counts.reduce((sum, each) => sum + each), counts };
  const profile = { version: '1', startedAt: 1, at: said, commits };
  const leader: MemberReport = {
    id: '1',
    address: 'n1:1',
    role: 'voter',
    answers: true,
    leader: true,
    transactions,
    profile,
  };
  const requests = { commits: NOTHING, reads: NOTHING };
  const memory = { residentBytes: 1, pageBytes: 1, pageBytesFree: 0 };
  const node = { at, startedAt: 1, requests, memory } as unknown as ClusterReport['node'];
  const rest = {
    canWrite: false,
    isTokenReadOnly: false,
    ok: true,
    summary: '',
    databases: [],
    node,
  };
  return { ...rest, at, address: 'n2:1', members: [leader] };
}

test('a follower shows the rate and latency of the leader, computed with the timestamps of the leader', () => {
  const first = report(10_000, 10_000, 0, [0, 0, 0, 0]);
  // This node was busy, and its own measurements are of 100 ms later; the leader has counted for 2 s.
  const second = report(10_100, 12_000, 200, [0, 200, 0, 0]);
  const [, sample] = History.of([], '').with(first).with(second).samples;
  expect(sample?.commitsPerSecond).toBe(100);
  expect(sample?.commitMs).toBeGreaterThan(1);
  expect(sample?.commitMs).toBeLessThanOrEqual(10);
});

test('no rate is computed across a restart of the leader', () => {
  const before = report(10_000, 10_000, 5_000, [0, 0, 0, 0]);
  const again = report(12_000, 12_000, 10, [0, 10, 0, 0]);
  const members = again.members.map((member) => ({
    ...member,
    profile: member.profile && { ...member.profile, startedAt: 11_000 },
  }));
  const [, sample] = History.of([], '')
    .with(before)
    .with({ ...again, members }).samples;
  expect(sample?.commitsPerSecond).toBeUndefined();
});
