import { expect, test } from 'vitest';
import { answering, MEMBERS } from '../../test/support/health/answers.ts';
import { assessCluster } from './health.ts';

const MIB = 2 ** 20;

function assessed(availableMiB: number) {
  const commits = { count: 0, totalMs: 0, boundsMs: [], counts: [] };
  const profile = { version: '1', startedAt: 0, at: 0, commits };
  const space = {
    limitBytes: 100 * MIB,
    workingBytes: 60 * MIB,
    availableBytes: availableMiB * MIB,
    refusesWrites: availableMiB === 0,
  };
  const answers = new Map(MEMBERS.map(({ id }) => answering(id, { profile, space })));
  return assessCluster({ members: MEMBERS, answers });
}

test('the warning comes while writes still work, and says how much more data fits', () => {
  expect(assessed(25).ok).toBe(true);
  expect(assessed(15)).toMatchObject({ ok: false, writes: true });
  expect(assessed(15).members[0].problem).toMatch(/low on disk space.*space for 15(\.0)? MiB/);
});

test('the status does not say that writes work while they are refused', () => {
  expect(assessed(0)).toMatchObject({ ok: false, reads: true, writes: false });
  expect(assessed(0).summary).toContain('REFUSED');
});
