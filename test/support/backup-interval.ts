const HOUR_MS = 3_600_000;

function hoursWithLongRest(): number {
  let hours = 24;
  while (Date.now() % (hours * HOUR_MS) > (hours - 2) * HOUR_MS) hours++;
  return hours;
}

const HOURS = hoursWithLongRest();

/**
 * An interval of about a day whose current period lasts at least two more hours, so that a test gets one scheduled
 * backup only. Periods count from 1970, and with exactly one day a second backup would be due at midnight UTC.
 */
export const ONE_BACKUP = { everyMs: HOURS * HOUR_MS, flag: `${HOURS}h` } as const;
