import type { BackupSchedule } from '../options.ts';
import { isLogFile } from '../storage/log-files.ts';
import type { BackupStorage } from '../storage/storage.ts';
import type { Claims, LastBackup } from './claims.ts';

/** The time between two scheduled backups. Each period of `shortestMs`, counted from 1970, has at most one. */
export interface Intervals {
  readonly shortestMs: number;
  readonly longestMs: number;
}

export interface TimetableContext {
  readonly storage: BackupStorage;
  readonly schedule: BackupSchedule;
  /** The intervals of `everyMs: 'auto'`. Default: from an hour to a week, which no simulation lasts. */
  readonly autoIntervals?: Intervals | undefined;
}

const AUTO: Intervals = { shortestMs: 3_600_000, longestMs: 7 * 86_400_000 };

export function intervalsOf({
  schedule: { everyMs },
  autoIntervals = AUTO,
}: TimetableContext): Intervals {
  return everyMs === 'auto' ? autoIntervals : { shortestMs: everyMs, longestMs: everyMs };
}

/** Whether the log in the folder of a backup is at least half as large as its other files. Sizes are as stored. */
function hasLongLog(files: ReadonlyMap<string, { readonly bytes: number }>): boolean {
  let [logBytes, dataBytes] = [0, 0];
  for (const [name, { bytes }] of files) {
    if (isLogFile(name)) logBytes += bytes;
    else dataBytes += bytes;
  }
  return logBytes > 0 && 2 * logBytes >= dataBytes;
}

/** Says which periods get a backup: all of them, or with `everyMs: 'auto'` those that need one (AUTO). */
export class Timetable {
  readonly intervals: Intervals;
  readonly #context: TimetableContext;
  readonly #claims: Pick<Claims, 'state'>;
  /** The last finding of `hasLongLog`. It holds for a period, in which a member may ask every few seconds. */
  #measured:
    | { readonly name: string; readonly began: number; readonly isLong: boolean }
    | undefined;

  constructor(context: TimetableContext, claims: Pick<Claims, 'state'>) {
    this.intervals = intervalsOf(context);
    this.#context = context;
    this.#claims = claims;
  }

  /**
   * Returns the period to claim while the leader's clock is in the one that `began`. If that needs no backup, it is the
   * period of the newest backup, which is done. Throws TIMEOUT.
   */
  async periodToClaim(began: number, signal: AbortSignal): Promise<number> {
    if (this.#context.schedule.everyMs !== 'auto') return began;
    const { last } = await this.#claims.state(signal);
    if (last === undefined) return began;
    const ageMs = this.#msBetween(last, began);
    // After a clock has gone back, the age of the newest backup is unknown.
    if (ageMs <= 0 || ageMs >= this.intervals.longestMs) return began;
    return (await this.#hasLongLog(last.name, began, signal)) ? began : last.period;
  }

  /** Returns the interval that has led to the backup for `period`, which follows `last`. */
  intervalBefore(period: number, last: LastBackup | undefined): number {
    const { shortestMs, longestMs } = this.intervals;
    const passedMs = last === undefined ? 0 : this.#msBetween(last, period);
    // The first backup and extra ones say nothing about how often backups are due.
    return passedMs < shortestMs ? longestMs : Math.min(passedMs, longestMs);
  }

  /** The key of an extra backup is a few ms after the beginning of a period. */
  #msBetween(last: LastBackup, period: number): number {
    const { shortestMs } = this.intervals;
    return period - Math.floor(last.period / shortestMs) * shortestMs;
  }

  async #hasLongLog(name: string, began: number, signal: AbortSignal): Promise<boolean> {
    if (this.#measured?.name !== name || this.#measured.began !== began) {
      // The log supervisor reports a destination that cannot be listed. The next period tries again.
      const isLong = await this.#context.storage
        .versions(name, signal)
        .then(hasLongLog, () => false);
      this.#measured = { name, began, isLong };
    }
    return this.#measured.isLong;
  }
}
