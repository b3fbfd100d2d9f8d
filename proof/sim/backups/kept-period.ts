import { MANIFEST } from '../../../src/backups/index.ts';
import { codeOf, messageOf } from '../../../src/common/base/index.ts';
import { Violation } from '../invariants/violation.ts';
import type { Scheduler } from '../twins/scheduler.ts';
import { AUTO_INTERVALS, type BackupSetting } from './member.ts';

/**
 * A backup stays for the period and this many intervals: one until the next backup, two that do not count, and one
 * because old backups are removed only after a new one.
 */
export const SPARE_INTERVALS = 4;
/** After each deletion, a restore is tried to one moment in each part of the period. */
const MOMENTS = 2;

/** PERIOD: checks a `keep` such as '30d' by the true time, which no member knows. */
export class KeptPeriodCheck {
  readonly periodMs: number;
  readonly #setting: BackupSetting;
  readonly #scheduler: Scheduler;
  /** What the members have deleted. With these objects, the bucket is that of a cluster which keeps everything. */
  readonly #deleted = new Map<string, Uint8Array>();
  /** The backups that were deleted since the last check, and when. */
  readonly #unchecked = new Map<string, number>();
  /** When each backup of this cluster was published. A revert or a copy of the cluster brings others. */
  readonly #publishedAt = new Map<string, number>();
  /** When each folder was first seen. */
  readonly #seenAt = new Map<string, number>();
  #seenVersion = -1;

  constructor(setting: BackupSetting, scheduler: Scheduler, periodMs: number) {
    this.periodMs = periodMs;
    this.#setting = setting;
    this.#scheduler = scheduler;
    setting.bucket.onDeleted = (key, bytes) => {
      const [folder, file] = key.split('/');
      // Otherwise it is an interrupted upload, or a log file that a longer one has replaced.
      const isBackup = file === MANIFEST || setting.bucket.objects.has(`${folder}/${MANIFEST}`);
      if (isBackup && file.endsWith('.sqlite')) this.#unchecked.set(folder, scheduler.wallMs());
      if (isBackup && (this.#unchecked.has(folder) || this.#deleted.has(`${folder}/a.sqlite`)))
        this.#deleted.set(key, bytes);
    };
  }

  notePublished(folder: string): void {
    if (!this.#publishedAt.has(folder)) this.#publishedAt.set(folder, this.#scheduler.wallMs());
  }

  /** Call this after vandalism, since the deleted backups might make up for it. */
  forgetDeleted(): void {
    this.#deleted.clear();
  }

  /** Whether a folder is older than the period can explain. */
  isOverdue(folder: string): boolean {
    const { everyMs } = this.#setting.schedule;
    const intervalMs = everyMs === 'auto' ? AUTO_INTERVALS.longestMs : everyMs;
    const now = this.#scheduler.wallMs();
    return now - (this.#seenAt.get(folder) ?? now) > this.periodMs + SPARE_INTERVALS * intervalMs;
  }

  /** No backup from the period is deleted, and no deletion makes a time in the period impossible to restore. */
  async check(): Promise<void> {
    const { bucket } = this.#setting;
    const now = this.#scheduler.wallMs();
    if (this.#seenVersion === bucket.version) return;
    this.#seenVersion = bucket.version;
    for (const [folder] of [...bucket.objects.keys()].map((key) => key.split('/')))
      if (!this.#seenAt.has(folder)) this.#seenAt.set(folder, now);
    if (this.#unchecked.size === 0) return;
    for (const [folder, deletedAt] of this.#unchecked) {
      const ageMs = deletedAt - (this.#publishedAt.get(folder) ?? 0);
      if (ageMs < this.periodMs)
        throw new Violation('PERIOD', `${folder} was deleted after ${Math.round(ageMs)} ms`);
    }
    this.#unchecked.clear();
    for (let part = MOMENTS; part > 0; part--)
      await this.#checkMoment(Math.ceil(now - (this.periodMs * part) / MOMENTS));
  }

  async #checkMoment(at: number): Promise<void> {
    const { bucket, tools, schedule } = this.#setting;
    const refusalBy = (objects: ReadonlyMap<string, Uint8Array>): Promise<unknown> =>
      tools.restore(objects, schedule.encryptionKey, at).then(
        () => undefined,
        (error: unknown) => error,
      );
    const refusal = await refusalBy(bucket.objects);
    if (refusal === undefined || codeOf(refusal) !== 'BACKUP_NOT_FOUND') return;
    // A wrong clock or a gap in the log is a reason to refuse, whatever is kept.
    if ((await refusalBy(new Map([...this.#deleted, ...bucket.objects]))) !== undefined) return;
    const text = `only deleted backups can restore ${new Date(at).toISOString()}: ${messageOf(refusal)}`;
    throw new Violation('PERIOD', text);
  }
}
