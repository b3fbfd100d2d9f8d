// Which backups a period such as `--keep 30d` needs (PERIOD). Any date may be from a wrong clock, and a clock that has
// jumped ahead looks just like a cluster that was off. So an age is never a mere difference of two dates.

/** A backup with the dates that its folder shows, in ms since 1970. */
export interface DatedBackup {
  readonly time: number;
  /** The dates of its log files, in the order of the log. */
  readonly logTimes: readonly number[];
  readonly isIntact: boolean;
}

export interface KeptPeriod {
  readonly periodMs: number;
  /** The longest time that the schedule leaves between two backups. */
  readonly intervalMs: number;
}

/**
 * Returns the backup from which the beginning of the period is restored: the latest intact one that is known to be a
 * whole period older than the newest. No earlier one is needed. Undefined = there is none, so all are needed. `older`
 * is in the order of the log, and begins with the latest.
 *
 * The age is counted back from `newestTime`, from date to date. A date is skipped if it is out of order, or if the step
 * to it is longer than both the period and two intervals. Of the other steps, the two longest do not count: in one the
 * clock may have jumped ahead, and in the other it may have been corrected after being behind.
 *
 * Example: backups are daily, and the period is 3 days. After days 1 to 10, the one from day 5 is returned. If the last
 * is dated day 12, that is still day 5. If it is dated day 900, none is, until that clock has run for five days.
 */
export function firstOfPeriod<Backup extends DatedBackup>(
  newestTime: number,
  older: readonly Backup[],
  { periodMs, intervalMs }: KeptPeriod,
): Backup | undefined {
  const stepMsMax = Math.max(periodMs, 2 * intervalMs);
  let reached = newestTime;
  let [longestMs, secondMs] = [0, 0];
  for (const backup of older) {
    // A log begins while its backup is being made, so its first dates may be earlier.
    const later = backup.logTimes.filter((time) => time > backup.time);
    for (const time of [...later.reverse(), backup.time]) {
      const stepMs = reached - time;
      if (stepMs < 0 || stepMs > stepMsMax) continue;
      reached = time;
      secondMs = Math.max(secondMs, Math.min(longestMs, stepMs));
      longestMs = Math.max(longestMs, stepMs);
    }
    const ageMs = newestTime - reached - longestMs - secondMs;
    if (backup.isIntact && reached === backup.time && ageMs >= periodMs) return backup;
  }
  return undefined;
}
