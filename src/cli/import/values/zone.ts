import { must } from '../../../common/base/index.ts';
import { timeZoneNamed } from '../../../common/time-zones/index.ts';

export const DAY_MS = 86_400_000;
/** About 180 years of days. */
const MAX_CACHED_DAYS = 65_536;

/**
 * Returns a function that finds the instant at which the clocks of a zone show a time. Both are ms since 1970.
 *
 * `pg` reads such a time with `new Date(year, month, …)`, in the zone of the application. So, like that constructor and
 * unlike PostgreSQL, this takes the earlier offset for an hour that occurs twice or not at all.
 */
export function instantsIn(timeZone: string): (wallClock: number) => number {
  if (timeZone === 'UTC') return (wallClock) => wallClock;
  const zone = must(timeZoneNamed(timeZone));
  const offsetAt = (instant: number): number => zone(instant) * 1000;
  const offsets = new Map<number, number>();

  function offsetOnDay(day: number): number {
    let offset = offsets.get(day);
    if (offset === undefined) {
      if (offsets.size === MAX_CACHED_DAYS) offsets.clear();
      offset = offsetAt(day * DAY_MS);
      offsets.set(day, offset);
    }
    return offset;
  }

  return (wallClock) => {
    const day = Math.floor(wallClock / DAY_MS);
    const [before, after] = [offsetOnDay(day - 1), offsetOnDay(day + 2)];
    const isAfterChange =
      before !== after &&
      offsetAt(wallClock - before) !== before &&
      offsetAt(wallClock - after) === after;
    return wallClock - (isAfterChange ? after : before);
  };
}
