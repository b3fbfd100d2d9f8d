import { expect, test } from 'vitest';
import { logFileName } from '../storage/log-files.ts';
import type { LastBackup } from './claims.ts';
import type { BackupContext } from './make-backup.ts';
import { Timetable } from './timetable.ts';

const HOUR_MS = 3_600_000;
const WEEK_MS = 168 * HOUR_MS;
const LAST = { name: 'newest', node: '1', address: 'n1:1', period: 1_000 * HOUR_MS };
const LOG = logFileName({ first: 1, last: 2, time: 0 });
const { signal } = new AbortController();

/** The newest backup has 1,000 bytes. Without `logBytes`, the destination cannot be listed. */
function timetableWith(last: LastBackup | undefined, logBytes?: number, everyMs: unknown = 'auto') {
  const versions = async () => {
    if (logBytes === undefined) throw new Error('access denied');
    return new Map(Object.entries({ 'app.sqlite': { bytes: 1_000 }, [LOG]: { bytes: logBytes } }));
  };
  const context = { schedule: { everyMs }, storage: { versions } } as unknown as BackupContext;
  return new Timetable(context, { state: async () => ({ last, index: 1 }) });
}

test.each([
  ['the log is short', HOUR_MS, 499, false],
  ['the log is half as large as the data', HOUR_MS, 500, true],
  ['almost a week has passed', WEEK_MS - HOUR_MS, 0, false],
  ['a week has passed', WEEK_MS, 0, true],
  ['the clock has gone back', -HOUR_MS, 0, true],
  ['the destination cannot be listed', HOUR_MS, undefined, false],
  ['it has not been listed for a week', WEEK_MS, undefined, true],
])('AUTO: whether a backup is due if %s', async (_, passedMs, logBytes, isDue) => {
  const began = LAST.period + passedMs;
  // Extra backups count on from the key of a scheduled one.
  for (const last of [LAST, { ...LAST, period: LAST.period + 2 }]) {
    const period = await timetableWith(last, logBytes).periodToClaim(began, signal);
    expect(period).toBe(isDue ? began : last.period);
  }
});

test('AUTO: the first backup is due at once, and so is each one of a fixed interval', async () => {
  const began = LAST.period + HOUR_MS;
  expect(await timetableWith(undefined).periodToClaim(began, signal)).toBe(began);
  expect(await timetableWith(LAST, 0, HOUR_MS).periodToClaim(began, signal)).toBe(began);
});

test('the interval of a backup is the fixed one, or the time that auto has left before it', () => {
  const [auto, fixed] = [timetableWith(LAST), timetableWith(LAST, 0, HOUR_MS)];
  const periods = [1, 3 * HOUR_MS, 9 * WEEK_MS].map((ms) => LAST.period + ms);
  const intervals = periods.map((period) => auto.intervalBefore(period, LAST));
  expect(intervals).toEqual([WEEK_MS, 3 * HOUR_MS, WEEK_MS]);
  expect(auto.intervalBefore(LAST.period, undefined)).toBe(WEEK_MS);
  for (const period of periods) expect(fixed.intervalBefore(period, LAST)).toBe(HOUR_MS);
});
