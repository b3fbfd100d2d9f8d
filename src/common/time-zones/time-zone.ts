import { BoundedCache } from '../base/index.ts';
import { posixTimeZone } from './posix-time-zone.ts';

/** Returns by how many seconds a zone's clocks are ahead of UTC at a time, which is in ms since 1970. */
export type TimeZone = (atMs: number) => number;

const OFFSET = /^GMT(?:([+-])(\d\d):(\d\d))?$/;
const CACHED_MAX = 64;
const CACHED_LENGTH_MAX = 256;
const cache = new BoundedCache<string, { readonly zone: TimeZone | undefined }>(CACHED_MAX);

/** Takes a name such as `Europe/Berlin`, an offset such as `GMT+05:30`, or `TZ=` and POSIX rules. Returns undefined otherwise. */
export function timeZoneNamed(name: string): TimeZone | undefined {
  const cached = cache.get(name);
  if (cached !== undefined) return cached.zone;
  const zone = fixedOffset(name) ?? posixTimeZone(name) ?? zoneOfRuntime(name);
  if (name.length <= CACHED_LENGTH_MAX) cache.set(name, { zone });
  return zone;
}

function fixedOffset(name: string): TimeZone | undefined {
  const match = OFFSET.exec(name);
  if (match === null) return undefined;
  const [, sign, hours = 0, minutes = 0] = match;
  const seconds = (sign === '-' ? -1 : 1) * (Number(hours) * 3600 + Number(minutes) * 60);
  return () => seconds;
}

function zoneOfRuntime(timeZone: string): TimeZone | undefined {
  const zone: TimeZone = (atMs) =>
    new Temporal.ZonedDateTime(BigInt(Math.floor(atMs)) * 1_000_000n, timeZone).offsetNanoseconds /
    1e9;
  try {
    zone(0);
    return zone;
  } catch {
    return undefined;
  }
}
