import { QuorateError } from '../../common/base/index.ts';
import {
  type ChosenBackup,
  chooseBackup,
  foldersOfCluster,
  type NamedFolder,
} from '../storage/catalogue.ts';
import { logFilesIn, logOf } from '../storage/log-files.ts';
import { MANIFEST, type Manifest } from '../storage/manifest.ts';
import { type BackupFolder, readManifest } from '../storage/storage.ts';
import type { ChosenSource } from './choose-cluster.ts';
import { CLOCK_SKEW_MS, isoOf } from './read-log.ts';

/**
 * Selects the last backup that is known to be from before the time `at` (WHEN). Its name alone does not show that,
 * since a host that boots with a slow clock gives its backups dates in the past. An earlier backup reaches the same
 * states by applying more of the log. Throws BACKUP_NOT_FOUND and BACKUP_DAMAGED.
 */
export async function chooseBackupBefore(
  { storage, from }: ChosenSource,
  folders: readonly BackupFolder[],
  at: number,
  signal: AbortSignal | undefined,
): Promise<ChosenBackup> {
  const misdated = new Set<string>();
  for (;;) {
    const chosen = chooseBackup(folders, from, at, misdated);
    const manifest = await readManifest(storage, chosen.name, signal);
    const line = foldersOfCluster(folders, manifest.cluster);
    if (isFromBefore(manifest, line, at)) return chosen;
    misdated.add(chosen.name);
    const others = line.filter(({ name, files }) => files.has(MANIFEST) && !misdated.has(name));
    if (others.some(({ time }) => time <= at)) continue;
    throw new QuorateError(
      'BACKUP_NOT_FOUND',
      `${from} has no backup that is known to be from before ${isoOf(at)}. The backup ${chosen.name} has writes with a later time than its own, because a host's clock was wrong. To restore the state of that backup, use --at ${isoOf(manifest.time)}; a later state needs --at-index`,
    );
  }
}

function isFromBefore(manifest: Manifest, line: readonly NamedFolder[], at: number): boolean {
  const { chain } = logOf(line, manifest);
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
