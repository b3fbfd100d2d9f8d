import { newestBackup, parseBackupName } from '../../common/base/index.ts';
import { isPublished } from '../storage/storage.ts';
import { NO_LINE, NO_PROBLEM } from './absent.ts';
import type { LineWatch } from './line-watch.ts';
import type { BackupContext } from './make-backup.ts';

/** Interval between two listings on a member that writes to the destination or has found something, and on the others. */
const WATCH_MS = 10_000;
const STANDBY_WATCH_MS = 60_000;

/**
 * Checks that the backup which the members follow is the one that a restore would take (NEWEST). It is not if the maker
 * of a later one has died before recording it, or if another line is in use, which `LineWatch` finds out.
 */
export class NewestWatch {
  readonly #context: BackupContext;
  readonly #lines: LineWatch;
  /** Name of the recorded backup, if another one must be adopted or made. */
  toReplace: string | undefined;
  #checked = { line: NO_LINE, at: Number.NEGATIVE_INFINITY };

  constructor(context: BackupContext, lines: LineWatch) {
    this.#context = context;
    this.#lines = lines;
  }

  /** Looks at the destination if that is due. Throws the read errors of the storage, and TIMEOUT. */
  async check(recorded: string, isWriter: boolean, signal: AbortSignal): Promise<void> {
    const { storage, platform, schedule } = this.#context;
    const line = parseBackupName(recorded)?.cluster ?? NO_LINE;
    const hasFinding =
      this.toReplace !== undefined || this.#lines.problemAfter(recorded) !== NO_PROBLEM;
    const pauseMs = isWriter || hasFinding ? WATCH_MS : STANDBY_WATCH_MS;
    if (this.#checked.line === line && platform.clock.now() - this.#checked.at < pauseMs) return;
    this.#checked = { line, at: platform.clock.now() };
    const names = await storage.folderNames(signal);
    let isUnrecorded = false;
    for (const name of names.filter((each) => parseBackupName(each)?.cluster === line)) {
      if (newestBackup([recorded, name]) !== recorded)
        isUnrecorded ||= await isPublished(storage, name, signal);
    }
    const mustGrow = await this.#lines.check(recorded, names, signal);
    // Without an archived log, only a backup makes the line grow.
    this.toReplace = isUnrecorded || (mustGrow && schedule.log === false) ? recorded : undefined;
  }
}
