import { QuorateError } from '../../common/base/index.ts';
import {
  type ChosenBackup,
  chooseBackup,
  foldersOfCluster,
  type NamedFolder,
} from '../storage/catalogue.ts';
import { logFilesIn } from '../storage/log-files.ts';
import { backupName, MANIFEST, type Manifest } from '../storage/manifest.ts';
import type { BackupFolder } from '../storage/storage.ts';
import type { ChosenSource } from './choose-cluster.ts';
import { lastArchivedBy } from './commit-time-cut.ts';
import { CLOCK_SKEW_MS, isoOf, type LoggedBackup, optionsFor } from './read-log.ts';

/**
 * Selects the last backup that is known to be from before the time `at` (WHEN). Its name alone does not show that,
 * since a host that boots with a slow clock gives its backups dates in the past. An earlier backup reaches the same
 * states by applying more of the log. Throws BACKUP_NOT_FOUND and BACKUP_DAMAGED.
 */
export async function chooseBackupBefore(
  { from }: ChosenSource,
  folders: readonly BackupFolder[],
  at: number,
  load: (name: string) => Promise<LoggedBackup>,
): Promise<ChosenBackup> {
  const misdated = new Set<string>();
  /** Of the misdated backups, the one whose date is closest to `at`. */
  let closest: Manifest | undefined;
  for (;;) {
    const chosen = chooseBackup(folders, from, at, misdated);
    const backup = await load(chosen.name);
    const { manifest } = backup;
    const line = foldersOfCluster(folders, manifest.cluster);
    if (isFromBefore(backup, line, at)) {
      // The later date may be right, if a clock was ahead before. Without a log, all writes in between would be missing.
      if (
        manifest.logAfter === undefined &&
        closest !== undefined &&
        closest.time > manifest.time
      ) {
        throw new QuorateError(
          'BACKUP_NOT_FOUND',
          `it is unknown which backup is the last from before ${isoOf(at)}. ${doubtAbout(closest)}. For the last backup that is known to be earlier, use --at ${isoOf(manifest.time)}`,
        );
      }
      return chosen;
    }
    if (closest === undefined || manifest.time > closest.time) closest = manifest;
    misdated.add(chosen.name);
    const others = line.filter(({ name, files }) => files.has(MANIFEST) && !misdated.has(name));
    if (others.some(({ time }) => time <= at)) continue;
    const later = await indexAdvice(await load(backupName(closest)), at);
    throw new QuorateError(
      'BACKUP_NOT_FOUND',
      `${from} has no backup that is known to be from before ${isoOf(at)}. ${doubtAbout(closest)}${later}`,
    );
  }
}

/** Returns a sentence with the index that `at` seems to stand for; '' = the backup has no log. */
async function indexAdvice(backup: LoggedBackup, at: number): Promise<string> {
  const { index, time, logAfter } = backup.manifest;
  if (logAfter === undefined) return '';
  const last = await lastArchivedBy(backup, at, { last: index, time });
  return `. To go by the clock of the member that archived the log, restore with --at-index ${last}, and check the result`;
}

function doubtAbout(manifest: Manifest): string {
  const { index, time, logAfter } = manifest;
  const options =
    logAfter === undefined ? `--at ${isoOf(time)}` : optionsFor({ last: index, time });
  return `The backup ${backupName(manifest)} has writes with a later time than its own, because a host's clock was wrong. To restore the state of that backup, use ${options}`;
}

function isFromBefore(
  { manifest, chain }: LoggedBackup,
  line: readonly NamedFolder[],
  at: number,
): boolean {
  // Messages recommend the times of backups and log files.
  if (at === manifest.time || chain.some(({ time }) => time === at)) return true;
  const newest = newestTimeBefore(manifest, line, at);
  if (newest > at) return false;
  const wasClockBehind = manifest.time < newest - CLOCK_SKEW_MS;
  // How much later than its newest write the backup was made is unknown, until its log shows a plausible time again.
  return !wasClockBehind || chain.some(({ time }) => time > newest && time <= at);
}

/** Returns the latest time that was recorded before a backup. Dates after `at` may be from a clock that was ahead. */
function newestTimeBefore(
  { index, commitMs }: Manifest,
  line: readonly NamedFolder[],
  at: number,
): number {
  const backups = line.filter((folder) => folder.index < index);
  const files = commitMs === undefined ? line.flatMap(logFilesIn) : [];
  return [...backups, ...files.filter(({ last }) => last <= index)]
    .filter(({ time }) => time <= at)
    .reduce((latest, { time }) => Math.max(latest, time), commitMs ?? 0);
}
