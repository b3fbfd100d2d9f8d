import { fromTemporal, isDate, QuorateError } from '../base/index.ts';
import type { TemporalInstant } from '../base/public.ts';

/** Length of an ISO timestamp up to the seconds, such as `2026-12-20T09:00:00`. */
const SECONDS_LENGTH = 19;

/** SQL for the current time in ms since 1970, by the clock of the node that runs the statement. */
export const NOW_MS = "cast((julianday('now') - 2440587.5) * 86400000 as integer)";

/**
 * Returns a time in the format of CURRENT_TIMESTAMP and datetime(): `2026-12-20 09:00:00`, in UTC and whole seconds. By
 * default, a `Date` parameter is stored as `2026-12-20T09:00:00.000Z`, which sorts after every such string of
 * the same day. Throws QuorateError `INVALID_ARGUMENT` for an invalid date, and for years that SQLite does not know
 * (outside of 0 to 9999).
 * @example db.query('select * from log where at >= ?', [timestamp(new Date(Date.now() - 3_600_000))]);
 */
export function timestamp(time: Date | TemporalInstant): string {
  const date = fromTemporal(time);
  if (!isDate(date) || !(date.getUTCFullYear() >= 0 && date.getUTCFullYear() <= 9999)) {
    throw new QuorateError(
      'INVALID_ARGUMENT',
      'a timestamp needs a valid Date or a Temporal.Instant, with a year from 0 to 9999',
    );
  }
  return date.toISOString().slice(0, SECONDS_LENGTH).replace('T', ' ');
}
