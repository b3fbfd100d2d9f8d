import type { Disk, FileInfo } from '../../../common/base/index.ts';
import { INTEGER } from '../../../common/wire/index.ts';
import { snapshotMetaName, sortListing } from '../files/file-names.ts';
import { removeDurably } from '../files/whole-file.ts';
import { withDiskErrors } from '../log-errors.ts';
import { FLOOR_FILE } from './floor-file.ts';
import { forgetCluster } from './forget.ts';
import { RecordFile } from './record-file.ts';

const FILE = new RecordFile('quorate-recovery', INTEGER);

/**
 * Returns the snapshot index of a recovery (`quorate recover`) that is in progress; 0 = there is none. The recovery has
 * taken effect once the newest snapshot has this index. Throws DISK_FAILED.
 */
export async function loadRecovery(disk: Disk): Promise<number> {
  return (await withDiskErrors(FILE.load(disk), 'checking for an interrupted recovery')) ?? 0;
}

/** Notes on disk that a disaster recovery has begun, so that a restart can finish it. Throws DISK_FULL, DISK_FAILED. */
export function recordRecovery(disk: Disk, index: number): Promise<void> {
  return withDiskErrors(FILE.store(disk, index), 'recording the start of the recovery');
}

/**
 * Finishes a recovery, perhaps after a crash. If the recovery's snapshot is the newest one, removes the old log and
 * the files about the old cluster. Safe to repeat after a crash at any step.
 */
export function finishRecovery(disk: Disk, snapshotIndex: number): Promise<void> {
  return withDiskErrors(finish(disk, snapshotIndex), 'finishing the recovery');
}

async function finish(disk: Disk, snapshotIndex: number): Promise<void> {
  const files = await disk.list();
  if (!files.some(({ name }) => name === FILE.name)) return;
  if ((await loadRecovery(disk)) === snapshotIndex) {
    await removeDurably(disk, replacedFiles(files, snapshotIndex));
    await forgetCluster(disk);
  }
  await removeDurably(disk, [FILE.name]);
}

/** Leaves out the files that an interrupted recovery has replaced but not removed yet. They may be damaged. */
export async function withoutReplacedLog(
  disk: Disk,
  files: readonly FileInfo[],
): Promise<readonly FileInfo[]> {
  if (!files.some(({ name }) => name === FILE.name)) return files;
  const replaced = new Set(replacedFiles(files, await loadRecovery(disk)));
  return files.filter(({ name }) => !replaced.has(name));
}

function replacedFiles(files: readonly FileInfo[], recoveryIndex: number): string[] {
  const { snapshots, closed, open, impossible } = sortListing(files);
  // Later entries come from a C node that has run here since, and knows nothing of recoveries.
  const hasContinued = closed.some(({ last }) => last > recoveryIndex);
  if (recoveryIndex === 0 || snapshots.at(-1)?.index !== recoveryIndex || hasContinued) return [];
  const segments = [...open, ...closed].map(({ name }) => name);
  const older = snapshots.slice(0, -1).flatMap(({ name }) => [snapshotMetaName(name), name]);
  return [...segments, ...older, ...impossible, FLOOR_FILE.name, 'metadata1', 'metadata2'];
}
