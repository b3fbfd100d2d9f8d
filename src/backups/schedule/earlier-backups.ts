import { newestBackup } from '../../common/base/index.ts';
import { inParallel, unlessAborted } from '../../common/platform/index.ts';
import { backupsOfLine, missingFile } from '../storage/catalogue.ts';
import { backupName, type Manifest } from '../storage/manifest.ts';
import { readManifest } from '../storage/storage.ts';
import type { ChosenLine } from './history-check.ts';
import type { BackupContext } from './make-backup.ts';

// What the backups that a line already has mean for the next one.

/** Number of manifests that are read at the same time. */
const AT_ONCE = 16;

/** Returns the manifests of a line, the oldest first. One that cannot be read must not prevent the next backup. */
export async function manifestsOf(
  { storage, schedule }: BackupContext,
  { folders, cluster }: ChosenLine,
  signal: AbortSignal,
): Promise<Manifest[]> {
  // Only retention depends on more than the newest, and without retention there may be thousands.
  const backups = backupsOfLine(folders, cluster).slice(schedule.keep === 'all' ? -1 : 0);
  const manifests = await inParallel(backups, AT_ONCE, ({ name }) =>
    readManifest(storage, name, signal).catch(() => undefined),
  );
  return manifests.filter((manifest) => manifest !== undefined);
}

/** Whether this is the newest backup, is complete and of this history, and its maker has stopped before recording it. */
export async function canAdopt(
  { node }: BackupContext,
  { folders, cluster, isContinued }: ChosenLine,
  manifest: Manifest,
  recorded: string,
  signal: AbortSignal,
): Promise<boolean> {
  const folder = backupsOfLine(folders, cluster).at(-1);
  if (!isContinued || folder?.name !== backupName(manifest)) return false;
  if (newestBackup([recorded, folder.name]) === recorded || missingFile(folder, manifest))
    return false;
  // The end of the line has been compared, which must suffice if there is no anchor, or it was compacted away.
  const { anchor } = manifest;
  if (anchor === undefined) return true;
  const { checksums } = await unlessAborted(node.logEvidence(anchor.index), signal);
  return (checksums.get(anchor.index) ?? anchor.checksum) === anchor.checksum;
}

/**
 * Whether a backup for `period` is due only because the clock went back, or has returned to a period that has one.
 *
 * Example: after Monday and Tuesday, a host boots in 1970, and its clock is then corrected. Both changes bring a backup,
 * and neither may displace Monday's. If the clock stays in 1970, the next day there is an ordinary one.
 */
export function isCausedByClock(
  period: number,
  earlier: readonly Pick<Manifest, 'period' | 'isExtra'>[],
): boolean {
  // A negative period is only a key, which `Claims` has given to a backup from the future.
  const dated = earlier.filter((each) => each.period >= 0);
  const scheduled = dated.filter(({ isExtra }) => isExtra !== true);
  if (scheduled.some((each) => each.period === period)) return true;
  // The last scheduled backup alone is no measure, since its clock may have been ahead.
  const latest = [...scheduled.slice(-2), ...dated.slice(-1)];
  return latest.length > 0 && latest.every((each) => period < each.period);
}
