import { BoundedCache } from '../base/index.ts';
import { posixTimeZone } from './posix-time-zone.ts';

/** Returns by how many seconds a zone's clocks are ahead of UTC at a time, which is in ms since 1970. */
export type TimeZone = (atMs: number) => number;

/** How `Intl` writes an offset. */
const OFFSET = /^GMT(?:([+-])(\d\d):(\d\d)(?::(\d\d))?)?$/;
const CACHED_MAX = 64;
const CACHED_LENGTH_MAX = 256;
const cache = new BoundedCache<string, { readonly zone: TimeZone | undefined }>(CACHED_MAX);

/** Takes a name such as `Europe/Berlin`, an offset such as `GMT+05:30`, or `TZ=` and POSIX rules. Returns undefined otherwise. */
export function timeZoneNamed(name: string): TimeZone | undefined {
  const cached = cache.get(name);
  if (cached !== undefined) return cached.zone;
  const zone = OFFSET.test(name)
    ? () => secondsOf(name)
    : (posixTimeZone(name) ?? zoneOfRuntime(name));
  if (name.length <= CACHED_LENGTH_MAX) cache.set(name, { zone });
  return zone;
}

function zoneOfRuntime(timeZone: string): TimeZone | undefined {
  try {
    const { format } = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
    return (atMs) => {
      const written = format(atMs);
      return secondsOf(written.slice(written.indexOf('GMT')));
    };
  } catch {
    return undefined;
  }
}

function secondsOf(offset: string): number {
  const [, sign, hours = 0, minutes = 0, seconds = 0] = OFFSET.exec(offset) ?? [];
  return (sign === '-' ? -1 : 1) * (Number(hours) * 3600 + Number(minutes) * 60 + Number(seconds));
}
