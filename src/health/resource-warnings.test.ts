import { expect, test } from 'vitest';
import type { ProfileReport } from '../common/metrics/index.ts';
import { resourceWarnings } from './resource-warnings.ts';

const DAY_MS = 86_400_000;
const GIGABYTE = 2 ** 30;

/** Returns the messages about a node on day 0. */
function outlook(profile: Partial<ProfileReport>, logBytes = 0): readonly string[] {
  const commits = { count: 0, totalMs: 0, boundsMs: [], counts: [] };
  const whole = { version: '1', startedAt: 0, at: 0, commits, ...profile };
  return resourceWarnings({ logBytes, profile: whole }).map(
    ({ level, text }) => `${level} ${text}`,
  );
}

test.each([
  ['a disk with room', { freeBytes: 50 * GIGABYTE, diskBytes: 100 * GIGABYTE }, 0, false],
  ['a tenth of a small one', { freeBytes: GIGABYTE / 20, diskBytes: GIGABYTE }, 0, true],
  ['a part of a large one', { freeBytes: 8 * GIGABYTE, diskBytes: 500 * GIGABYTE }, 0, false],
  ['no room for a copy', { freeBytes: 8e9, diskBytes: 500 * GIGABYTE }, 9e9, true],
  ['nothing', { freeBytes: 0, diskBytes: GIGABYTE }, 0, true],
])('%s is judged by the disk and by what the node needs', (_, profile, logBytes, isShort) => {
  const expected = isShort ? [expect.stringMatching(/^warn is low on disk space/)] : [];
  expect(outlook(profile, logBytes)).toEqual(expected);
});

test.each([
  [-10, 31, undefined],
  [-335, 29, 'warn has a certificate that expires at 1970-01-30T00:00Z: rotate it'],
  // A certificate that is valid for a week.
  [-4, 3, undefined],
  [-5, 2, 'warn has a certificate that expires at 1970-01-03T00:00Z'],
  [
    -365,
    0,
    'error has a certificate that expired at 1970-01-01T00:00Z, so new TLS connections fail',
  ],
  [
    1,
    365,
    'error has a certificate that is not valid before 1970-01-02T00:00Z, but its clock says 1970',
  ],
])('a certificate from day %i to %i: %s', (from, to, text) => {
  const said = outlook({ certificateBeginsAt: from * DAY_MS, certificateEndsAt: to * DAY_MS });
  expect(said).toEqual(text === undefined ? [] : [expect.stringContaining(text)]);
});

test('without the start of a certificate, as in old releases, the warning comes a month ahead', () => {
  expect(outlook({ certificateEndsAt: 29 * DAY_MS })).toHaveLength(1);
  expect(outlook({ certificateEndsAt: 31 * DAY_MS })).toEqual([]);
});
