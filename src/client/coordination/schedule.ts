import { durationMs } from '../../common/base/index.ts';
import { invalidArgument } from '../errors.ts';
import type { JobOptions } from '../types.ts';

/** Maximum number of characters of the option `every`, as in `999999d`. */
const EVERY_MAX = 7;
const DAY_MS = 86_400_000;
const AT = /^([01]\d|2[0-3]):([0-5]\d)$/;

/**
 * The times at which a job is due, in ms since 1970. These depend only on the current time, so all instances of the
 * program compute the same times.
 */
export interface Schedule {
  readonly everyMs: number;
  /** Returns the latest due time at or before `nowMs`, and the next one. */
  around(nowMs: number): { readonly last: number; readonly next: number };
}

/** Throws INVALID_ARGUMENT. */
export function scheduleOf({ every, at, timeZone }: JobOptions): Schedule {
  const everyMs = durationMs(every);
  if (everyMs === undefined || every.length > EVERY_MAX) {
    throw invalidArgument(`every: '${every}'; a number with s, m, h or d, as '90s' or '1h'`);
  }
  if (at === undefined) {
    if (timeZone !== undefined)
      throw invalidArgument("timeZone: needs a time of day, as at: '03:00'");
    return {
      everyMs,
      around(nowMs) {
        const last = Math.floor(nowMs / everyMs) * everyMs;
        return { last, next: last + everyMs };
      },
    };
  }
  const [, hours, minutes] = AT.exec(at) ?? [];
  if (hours === undefined)
    throw invalidArgument(`at: '${at}'; a time of day as '03:00' or '18:30'`);
  if (everyMs !== DAY_MS) throw invalidArgument("at: a job at a time of day has every: '1d'");
  return daily(Number(hours) * 3_600_000 + Number(minutes) * 60_000, timeZone ?? 'UTC');
}

/** Returns a schedule that is due once on each calendar day of a time zone. */
function daily(timeOfDayMs: number, timeZone: string): Schedule {
  const aheadMs = offsetOf(timeZone);
  /**
   * Returns the job's time on a day. `day` is the day's beginning on the zone's clocks, read as UTC. If clocks are set
   * back past the job's time, the first of the two counts. If they are set forward past it, the job runs later by the
   * same amount.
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
    // Yesterday's run may still be ahead: in Nuuk, clocks skip the last hour of a day, which moves it past midnight.
    const times = [-2, -1, 0, 1].map((days) => timeOn(today + days * DAY_MS));
    const next = times.findIndex((time) => time > nowMs);
    return { last: times[next - 1], next: times[next] };
  };
  return { everyMs: DAY_MS, around };
}

/** Returns a function that tells how many ms the zone's clocks are ahead of UTC at a time. */
function offsetOf(timeZone: string): (time: number) => number {
  let format: Intl.DateTimeFormat;
  try {
    format = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
  } catch {
    throw invalidArgument(`timeZone: '${timeZone}' is not known here; a name as 'Europe/Vienna'`);
  }
  return (time) => {
    // The text ends with GMT, or GMT+05:30.
    const [, sign, hours, minutes] = /([+-])(\d+):(\d+)/.exec(format.format(time)) ?? [];
    const ms = sign === undefined ? 0 : (Number(hours) * 60 + Number(minutes)) * 60_000;
    return sign === '-' ? -ms : ms;
  };
}
