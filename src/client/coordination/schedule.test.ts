import { expect, test } from 'vitest';
import { scheduleOf } from './schedule.ts';

const HOUR_MS = 3_600_000;

/** Local time in a zone, such as '2026-03-29 03:00'. */
function shown(timeZone: string, time: number): string {
  return new Date(time).toLocaleString('sv-SE', { timeZone }).slice(0, 16);
}

/** All times of a year, as a copy finds them that looks twice a day. */
function timesOf(at: string, timeZone: string): number[] {
  const schedule = scheduleOf({ every: '1d', at, timeZone });
  const times: number[] = [];
  const end = Date.UTC(2027, 0, 1);
  for (let now = Date.UTC(2026, 0, 1) + 7; now < end; now += 12 * HOUR_MS) {
    const { last, next } = schedule.around(now);
    expect(last).toBeLessThanOrEqual(now);
    expect(next).toBeGreaterThan(now);
    if (times.at(-1) !== last) times.push(last);
  }
  return times;
}

test.each([
  ['03:00', 'Europe/Vienna', []],
  ['02:30', 'Europe/Vienna', ['2026-03-29 03:30']],
  ['02:00', 'America/New_York', ['2026-03-08 03:00']],
  ['02:15', 'Australia/Lord_Howe', ['2026-10-04 02:45']],
  ['00:00', 'America/Santiago', ['2026-09-06 01:00']],
  ['23:59', 'Asia/Kolkata', []],
  ['12:00', 'Pacific/Kiritimati', []],
  ['00:00', 'UTC', []],
])('a job at %s in %s runs once on each day, even if clocks are changed', (at, timeZone, moved) => {
  const times = timesOf(at, timeZone).map((time) => shown(timeZone, time));
  const days = times.map((time) => time.slice(0, 10));
  expect(new Set(days).size).toBe(days.length);
  expect(days.length).toBeGreaterThanOrEqual(365);
  expect(times.filter((time) => !time.endsWith(at))).toEqual(moved);
});

test('a job whose time is skipped by a clock change at midnight runs on the next day, and not before', () => {
  const schedule = scheduleOf({ every: '1d', at: '23:30', timeZone: 'America/Nuuk' });
  const { last, next } = schedule.around(Date.UTC(2026, 2, 29, 1, 10));
  const times = [last, next].map((time) => shown('America/Nuuk', time));
  expect(times).toEqual(['2026-03-27 23:30', '2026-03-29 00:30']);
  expect(schedule.around(next).last).toBe(next);
});

test.each([
  ['0 3 * * MON', '2026-03-23 03:00', '2026-03-30 03:00'],
  ['30 2 * * SUN', '2026-03-22 02:30', '2026-03-29 03:00'],
  ['0 0 1 * *', '2026-03-01 00:00', '2026-04-01 00:00'],
  ['0 18 L * *', '2026-02-28 18:00', '2026-03-31 18:00'],
  ['@yearly', '2026-01-01 00:00', '2027-01-01 00:00'],
])('the cron expression %s is due at local times', (cron, ...expected) => {
  const timeZone = 'Europe/Vienna';
  const { around } = scheduleOf({ cron, timeZone });
  const { last, next } = around(Date.UTC(2026, 2, 27, 12, 0, 0, 7));
  expect([last, next].map((time) => shown(timeZone, time))).toEqual(expected);
  expect([around(next - 1), around(next).last]).toEqual([{ last, next }, next]);
});

test('a cron job runs once in the hour that is repeated, and has the times of the same daily job', () => {
  const timeZone = 'America/New_York';
  const cron = scheduleOf({ cron: '30 1 * * *', timeZone });
  const daily = scheduleOf({ every: '1d', at: '01:30', timeZone });
  for (let now = Date.UTC(2026, 9, 31, 20); now < Date.UTC(2026, 10, 2); now += HOUR_MS / 4)
    expect(cron.around(now)).toEqual(daily.around(now));
});

test('intervals are counted from 1970', () => {
  const { around } = scheduleOf({ every: '90s' });
  expect(around(179_999)).toEqual({ last: 90_000, next: 180_000 });
});

test.each([
  [{ every: '1h', at: '03:00' }, "every: '1d'"],
  [{ every: '1d', at: '3:00' }, "'18:30', not '3:00'"],
  [{ every: '1d', at: '24:00' }, "'18:30', not '24:00'"],
  [{ every: '1d', at: '03:00', timeZone: 'Wien' }, "'Europe/Vienna', not 'Wien'"],
  [{ every: '1d', timeZone: 'Europe/Vienna' }, "at: '03:00'"],
  [{}, "{ cron: '0 3 * * MON' }"],
  [{ cron: '0 3 * * *', every: '1d' }, "remove 'every'"],
  [{ cron: '0 0 3 * * *' }, 'five fields'],
  [{ cron: '0 25 * * *' }, 'hour: 25'],
  [{ cron: '0 0 30 2 *' }, 'no time'],
  [{ cron: '2027-01-01T03:00:00' }, 'no time'],
  [{ cron: '0 3 * * *', timeZone: 'Wien' }, "not 'Wien'"],
] as const)('refuses %j', (options, text) => {
  expect(() => scheduleOf(options)).toThrow(text);
});
