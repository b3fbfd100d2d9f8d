import { expect, test } from 'vitest';
import { answering, MEMBERS } from '../../test/support/health/answers.ts';
import type { NodeStatusReport } from '../client/index.ts';
import { type ArchiveReport, logIndex } from '../common/base/index.ts';
import { assessCluster } from './health.ts';

type State = Partial<NodeStatusReport>;

const backup = { last: '', problem: '', place: '/backups', keepsLog: true };
const assess = (...states: State[]) =>
  assessCluster({
    members: MEMBERS,
    answers: new Map(states.map((state, i) => answering(BigInt(i + 1), state))),
  });

/** The survivor's log ends at entry 20 of term 3, and is known to be committed up to entry 15. */
function advice(archive: Omit<ArchiveReport, 'place'> | undefined): string {
  const log = { lastTerm: 3, commit: logIndex(15), leader: undefined, role: 'follower' } as const;
  return assess({ ...log, backup, archive: archive && { ...archive, place: '/backups' } }).summary;
}

test('after a lost majority, the status leads to whichever has more, or says that it cannot tell', () => {
  const endingAt = (index: number, term?: number) =>
    advice({ end: { index, term, time: 0, cluster: 'abc' } });
  const restore =
    /quorate restore --dir NEW-DIRECTORY --address 127.0.0.1:9001 --cluster abc \/backups$/;
  const recover = /do not restore the backups.*quorate recover DIRECTORY$/;
  expect(endingAt(21)).toMatch(restore);
  expect(endingAt(18, 4)).toMatch(restore);
  expect(endingAt(20, 3)).toMatch(recover);
  expect(endingAt(15)).toMatch(recover);
  expect(endingAt(18)).toContain('UNKNOWN whether the backups in /backups have later writes');
  expect(advice({ problem: 'no access' })).toMatch(/UNKNOWN .*no access/);
  expect(advice(undefined)).toContain('no node has found out yet');
});

test('the advice to restore has a placeholder of its own for each key', () => {
  const profile = { at: 0, startFlags: ['--key-file FILE', '--backup-key-file FILE'] } as never;
  const archive = { place: '/backups', end: { index: 99, time: 0, cluster: 'abc' } };
  expect(
    assess({ leader: undefined, role: 'follower', backup, archive, profile }).summary,
  ).toContain('--key-file KEY-FILE --backup-key-file BACKUP-KEY-FILE /backups');
});

const mismatch = { index: 17, database: 'app', ageMs: 5_000, writer: '127.0.0.1:9001' };
const runningFor = (ms: number): State => ({ profile: { startedAt: 0, at: ms } as never, backup });

test('a leader that both followers contradict is named, until it has been restarted', () => {
  const before = assess(runningFor(60_000), { mismatch }, { mismatch });
  expect(before).toMatchObject({ ok: false, warnings: [] });
  expect(before.members.map(({ problem }) => problem)).toEqual([
    expect.stringMatching(
      /CORRUPTED DATA.*memory.*--only app --as app-before --at-index 16 \/backups/,
    ),
    undefined,
    undefined,
  ]);
  expect(assess(runningFor(1_000), { mismatch }, { mismatch })).toMatchObject({
    ok: true,
    warnings: [expect.stringContaining('the host of 127.0.0.1:9001:')],
  });
});

test('a single replica that differed is the first suspect', () => {
  expect(assess(runningFor(60_000), { mismatch }, {})).toMatchObject({
    ok: true,
    warnings: [expect.stringContaining('the host of 127.0.0.1:9002, or else 127.0.0.1:9001')],
  });
});

test('commit times that stand still are a problem if the log is archived', () => {
  const { ok, members } = assess({ commitAheadMs: 3_600_000 }, { backup }, {});
  expect([ok, members[0].problem]).toEqual([false, expect.stringContaining('--at refuses')]);
  expect(assess({ commitAheadMs: 3_600_000 }, {}, {}).ok).toBe(true);
  expect(assess({ commitAheadMs: 500 }, { backup }, {}).ok).toBe(true);
});
