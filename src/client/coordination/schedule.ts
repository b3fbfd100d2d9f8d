import { Cron } from 'croner';
import { durationMs, messageOf, type QuorateError } from '../../common/base/index.ts';
import { timeZoneNamed } from '../../common/time-zones/index.ts';
import { invalidArgument } from '../call-errors.ts';
import type { JobOptions } from '../types/index.ts';

/** The durations that the option `every` accepts: up to six digits, and no unit below a second. */
const EVERY = /^[1-9]\d{0,5}[smhd]$/;
const DAY_MS = 86_400_000;
const AT = /^([01]\d|2[0-3]):([0-5]\d)$/;

/**
 * The times at which a job is due, in ms since 1970. These depend only on the current time, so all instances of the
 * program compute the same times.
 */
export interface Schedule {
  /** Returns the latest due time at or before `nowMs`, and the next one. */
  around(nowMs: number): { readonly last: number; readonly next: number };
}

/** Builds a job's schedule from its options `every`, `at`, `cron` and `timeZone`. Throws INVALID_ARGUMENT. */
export function scheduleOf({ every, at, cron, timeZone }: JobOptions): Schedule {
  if (cron !== undefined) {
    if (every === undefined && at === undefined) return cronSchedule(cron, timeZone ?? 'UTC');
    throw invalidArgument("the option 'cron' is a whole schedule: remove 'every' and 'at'");
  }
  if (every === undefined) {
    throw invalidArgument(
      "a job needs a schedule, such as { every: '1h' } or { cron: '0 3 * * MON' }",
    );
  }
  const everyMs = durationMs(every);
  if (everyMs === undefined || !EVERY.test(every)) {
    throw invalidArgument(
      `the option 'every' must be a number followed by s, m, h or d, such as '90s' or '1h', not '${every}'`,
    );
  }
  if (at === undefined) {
    if (timeZone !== undefined)
      throw invalidArgument(
        "timeZone applies only to a job with a time of day, such as at: '03:00', or with cron",
      );
    return {
      around(nowMs) {
        const last = Math.floor(nowMs / everyMs) * everyMs;
        return { last, next: last + everyMs };
      },
    };
  }
  const [, hours, minutes] = AT.exec(at) ?? [];
  if (hours === undefined)
    throw invalidArgument(
      `the option 'at' must be a time of day such as '03:00' or '18:30', not '${at}'`,
    );
  if (everyMs !== DAY_MS)
    throw invalidArgument("the option 'at' sets a time of day, so it requires every: '1d'");
  return daily(Number(hours) * 3_600_000 + Number(minutes) * 60_000, timeZone ?? 'UTC');
}

function cronSchedule(expression: string, timeZone: string): Schedule {
  zoneNamed(timeZone);
  const cron = parseCron(expression, timeZone);
  return {
    around(nowMs) {
      // Both calls leave out the time that they are given.
      const [last] = cron.previousRuns(1, new Date(nowMs + 1));
      const [next] = cron.nextRuns(1, new Date(nowMs));
      return { last: last.getTime(), next: next.getTime() };
    },
  };
}

/** Without a function, a `Cron` only computes times, and starts no timer. */
function parseCron(expression: string, timezone: string): Cron {
  const refusal = (why: string): QuorateError =>
    invalidArgument(
      `the option 'cron' must have the five fields minute, hour, day, month and weekday, such as '0 3 * * MON', not '${expression}' (${why})`,
    );
  let cron: Cron;
  try {
    // With this rule, each of several fixed times runs once on the days when clocks are changed.
    cron = new Cron(expression, { timezone, mode: '5-part', fixedTimeRule: 'no-wildcard' });
  } catch (error) {
    throw refusal(messageOf(error));
  }
  if (cron.nextRuns(2, new Date(0)).length < 2) throw refusal('no time repeatedly matches it');
  return cron;
}

/** Returns a schedule that is due once on each calendar day of a time zone. */
function daily(timeOfDayMs: number, timeZone: string): Schedule {
  const aheadMs = offsetOf(timeZone);
  /**
   * Returns when the job is due on a day. `day` is local midnight, expressed as if it were UTC. If daylight saving time
   * makes the job's time occur twice, the first one counts. If it skips the job's time, the job runs later by the
   * skipped amount.
   */
  const timeOn = (day: number): number => {
    const shown = day + timeOfDayMs;
    const before = shown - aheadMs(shown - DAY_MS);
    const after = shown - aheadMs(shown + DAY_MS);
    const isShown = (time: number): boolean => time + aheadMs(time) === shown;
    return isShown(after) && !isShown(before) ? after : before;
  };
  const around: Schedule['around'] = (nowMs) => {
    const today = Math.floor((nowMs + aheadMs(nowMs)) / DAY_MS) * DAY_MS;
    // Look two days back: daylight saving time can push yesterday's run past midnight, as it does in Nuuk.
    const times = [-2, -1, 0, 1].map((days) => timeOn(today + days * DAY_MS));
    const next = times.findIndex((time) => time > nowMs);
    return { last: times[next - 1], next: times[next] };
  };
  return { around };
}

/** Returns a function that tells how many ms the zone's clocks are ahead of UTC at a time. */
function offsetOf(timeZone: string): (time: number) => number {
  const zone = zoneNamed(timeZone);
  return (time) => zone(time) * 1000;
}

function zoneNamed(timeZone: string): (time: number) => number {
  const zone = timeZoneNamed(timeZone);
  if (zone === undefined) {
    throw invalidArgument(
      `timeZone must be a time zone that this host knows, such as 'Europe/Vienna', not '${timeZone}'`,
    );
  }
  return zone;
}
