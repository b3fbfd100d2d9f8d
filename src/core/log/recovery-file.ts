import type { Disk } from '../../common/base/index.ts';
import { INTEGER } from '../../common/wire/index.ts';
import { reported } from './errors.ts';
import { forgetCluster } from './forget.ts';
import { RecordFile } from './record-file.ts';
import { removeDurably } from './whole-file.ts';

const FILE = new RecordFile('quorate-recovery', INTEGER);

/**
 * Returns the index at which a recovery gives the directory a new beginning; 0 = none is under way. It has taken effect
 * when the newest snapshot has this index. Throws DISK_FAILED.
 */
export async function loadRecovery(disk: Disk): Promise<number> {
  return (await reported(FILE.load(disk), 'reading whether a recovery was interrupted')) ?? 0;
}

/**
 * Stores the index of a recovery before its snapshot appears, for a start after a crash. Throws DISK_FULL, DISK_FAILED.
 */
export function announceRecovery(disk: Disk, index: number): Promise<void> {
  return reported(FILE.store(disk, index), 'announcing the recovery');
}

/**
 * Ends a recovery, perhaps after a crash. If the new beginning is in force, removes what the directory remembers of the
 * old cluster. A crash may follow any step.
 */
export function finishRecovery(disk: Disk, snapshotIndex: number): Promise<void> {
  return reported(finish(disk, snapshotIndex), 'finishing the recovery');
}

async function finish(disk: Disk, snapshotIndex: number): Promise<void> {
  if (!(await disk.list()).some(({ name }) => name === FILE.name)) return;
  if ((await loadRecovery(disk)) === snapshotIndex) await forgetCluster(disk);
  await removeDurably(disk, [FILE.name]);
}
