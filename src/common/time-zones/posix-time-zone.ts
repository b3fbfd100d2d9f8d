/* A TZ that spells out its rules, such as CET-1CEST,M3.5.0,M10.5.0/3. SQLite follows it, but `Date` and `Intl` do not. */

const NAME = String.raw`(?:[A-Za-z]{3,16}|<[A-Za-z\d+-]{3,16}>)`;
const TIME = String.raw`([+-]?\d{1,3}(?::\d\d?){0,2})`;
const CHANGE = String.raw`,(M\d\d?\.[1-5]\.[0-6]|J?\d{1,3})(?:/${TIME})?`;
const RULES = new RegExp(`^TZ=${NAME}${TIME}(?:${NAME}${TIME}?${CHANGE}${CHANGE})?$`);
const SUMMER_TIME = new RegExp(`^TZ=${NAME}${TIME}${NAME}`);
const MARCH_FIRST = 60;

/** Whether a setting names a summer time, with or without its dates. */
export function hasSummerTime(setting: string): boolean {
  return SUMMER_TIME.test(setting);
}

/** Takes `TZ=` and the rules, and returns their `TimeZone`. Returns undefined for any other string. */
export function posixTimeZone(setting: string): ((atMs: number) => number) | undefined {
  const match = RULES.exec(setting);
  if (match === null) return undefined;
  const [, behind, behindInSummer, startDay, startTime = '2', endDay, endTime = '2'] = match;
  const standard = -secondsOf(behind);
  if (startDay === undefined) return () => standard;
  const summer = behindInSummer === undefined ? standard + 3600 : -secondsOf(behindInSummer);
  return (atMs) => {
    const year = new Date(atMs).getUTCFullYear();
    const start = midnightOf(startDay, year) + (secondsOf(startTime) - standard) * 1000;
    const end = midnightOf(endDay, year) + (secondsOf(endTime) - summer) * 1000;
    const isSummer = start <= end ? atMs >= start && atMs < end : atMs >= start || atMs < end;
    return isSummer ? summer : standard;
  };
}

function secondsOf(time: string): number {
  const [hours, minutes = 0, seconds = 0] = time.split(':').map(Number);
  return (time.startsWith('-') ? -1 : 1) * (Math.abs(hours) * 3600 + minutes * 60 + seconds);
}

/** `M3.5.0` is the last Sunday of March. `J60` counts days from 1 without February 29, and `59` from 0 with it. */
function midnightOf(day: string, year: number): number {
  if (day.startsWith('J')) {
    const count = Number(day.slice(1));
    if (count < MARCH_FIRST) return Date.UTC(year, 0, count);
    return Date.UTC(year, 2, 1 + count - MARCH_FIRST);
  }
  if (!day.startsWith('M')) return Date.UTC(year, 0, 1 + Number(day));
  const [month, week, weekday] = day.slice(1).split('.').map(Number);
  const weekStart = new Date(
    week === 5 ? Date.UTC(year, month, 1 - 7) : Date.UTC(year, month - 1, 1 + 7 * (week - 1)),
  );
  return weekStart.getTime() + ((weekday - weekStart.getUTCDay() + 7) % 7) * 86_400_000;
}
