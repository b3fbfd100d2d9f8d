import type { TimeFormat } from './settings.ts';
import { type Count, refuse } from './types.ts';
import { DAY_MS, instantsIn } from './zone.ts';

const TIME =
  /^(\d{4}-\d\d-\d\d)(?:[T ]((?:[01]\d|2[0-3]):[0-5]\d)(:[0-5]\d)?(?:\.(\d+))? ?(Z|UTC|[-+]\d\d(?::?[0-5]\d){0,2})?)?$/;
const DAY = /^\d{4}-\d\d-\d\d$/;
const OFFSET = /^([-+])(\d\d):?(\d\d)?:?(\d\d)?$/;
const UTC_OFFSETS = new Set(['+00', 'Z', '+00:00', 'UTC']);
const DAYS_IN_MONTH = [31, 29, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31];
/** The calendar repeats after 400 years. */
const CYCLE_YEARS = 400;
const CYCLE_MS = 146_097 * DAY_MS;
const ISO_LENGTH = '2026-07-01T12:00:00.000Z'.length;
const OUT_OF_RANGE = 'is not a time such as 2026-07-01 12:00:00 in the years up to 9999';

/** What each format has between the day and the time, and at its end. */
const PUNCTUATION = {
  iso: ['T', 'Z'],
  prisma: ['T', '+00:00'],
  typeorm: [' ', ''],
  sequelize: [' ', ' +00:00'],
} as const;

export function looksLikeTime(text: string): boolean {
  return TIME.test(text);
}

export function checkedDay(text: string): string {
  return DAY.test(text) ? text : refuse('is not a day in the years 1 to 9999');
}

function twoDigits(text: string, at: number): number {
  return (text.charCodeAt(at) - 48) * 10 + text.charCodeAt(at + 1) - 48;
}

/** Returns the start of a day such as 2026-07-01, in ms since 1970. */
function startOf(day: string): number {
  const year = twoDigits(day, 0) * 100 + twoDigits(day, 2);
  const [month, date] = [twoDigits(day, 5), twoDigits(day, 8)];
  const isLeapYear = year % 4 === 0 && (year % 100 !== 0 || year % 400 === 0);
  const days = month === 2 && !isLeapYear ? 28 : (DAYS_IN_MONTH[month - 1] ?? 0);
  if (date < 1 || date > days) refuse('is not a day of the calendar');
  // Date.UTC would take the years before 100 for 1900 and later.
  return Date.UTC(year + CYCLE_YEARS, month - 1, date) - CYCLE_MS;
}

function parseOffset(zone: string): number {
  if (UTC_OFFSETS.has(zone)) return 0;
  const [, sign, hours = 0, minutes = 0, seconds = 0] = OFFSET.exec(zone) ?? [];
  const ms = ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1000;
  return sign === '-' ? -ms : ms;
}

/**
 * Returns the converter for times, with or without an offset, and for days, which stand for their midnight. Like the
 * drivers, it cuts what the format has no digits for, and never rounds.
 */
export function timeConverter(
  format: TimeFormat,
  timeZone: string | undefined,
  count: Count,
): (text: string) => string | number {
  const instantOf =
    timeZone === undefined
      ? () => refuse('has no time zone. Name its zone with --time-zone')
      : instantsIn(timeZone);
  const keptDigits = format === 'seconds' ? 0 : 3;
  const loss = `cut to whole ${format === 'seconds' ? 'seconds' : 'milliseconds'}`;

  return (text) => {
    const [, day = '', clock = '00:00', second = ':00', fraction = '', zone] =
      TIME.exec(text) ?? refuse(OUT_OF_RANGE);
    if (fraction.length > keptDigits && Number(fraction.slice(keptDigits)) > 0) count(loss);
    const ms = fraction.length === 3 ? fraction : fraction.slice(0, 3).padEnd(3, '0');
    const seconds = (twoDigits(clock, 0) * 60 + twoDigits(clock, 3)) * 60 + twoDigits(second, 1);
    const wallClock = startOf(day) + seconds * 1000 + Number(ms);
    const instant = zone === undefined ? instantOf(wallClock) : wallClock - parseOffset(zone);

    if (format === 'ms') return instant;
    if (format === 'seconds') return Math.floor(instant / 1000);
    const [between, end] = PUNCTUATION[format];
    if (instant === wallClock) return `${day}${between}${clock}${second}.${ms}${end}`;
    const iso = new Date(instant).toISOString();
    if (iso.length !== ISO_LENGTH) refuse(OUT_OF_RANGE);
    return `${iso.slice(0, 10)}${between}${iso.slice(11, -1)}${end}`;
  };
}
