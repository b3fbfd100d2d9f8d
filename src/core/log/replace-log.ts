import { CHECKPOINT_NAME, type Disk, PAGES_NAME, silent } from '../../common/base/index.ts';
import type { SnapshotInfo } from '../raft/index.ts';
import { COMMIT_FILE } from './commit-file.ts';
import { TEMPORARY_PREFIX } from './file-names.ts';
import { recordOrigin } from './format-file.ts';
import { diskFailure, fullDiskIsFatal } from './log-errors.ts';
import { oldFileRemover } from './old-files.ts';
import { openLog } from './open-log.ts';
import { recordRecovery } from './recovery-file.ts';
import { SnapshotStore } from './snapshot-store.ts';

const NO_SNAPSHOTS = { snapshots: [], unusableSnapshots: [], isSnapshotRead: false };

/**
 * Replaces a log, which may be damaged, by a snapshot with a higher index and term. That takes effect when the snapshot
 * gets its name; from then on, whoever opens the log finishes the recovery. The directory must be locked. Throws
 * DISK_FULL, DISK_FAILED, and the errors of `content`.
 */
export async function replaceLog(
  disk: Disk,
  info: SnapshotInfo,
  contentBytes: number,
  content: AsyncIterable<Uint8Array>,
): Promise<void> {
  const removeOld = oldFileRemover(disk, silent);
  try {
    // An interrupted attempt may have filled the disk.
    for (const { name } of await disk.list())
      if (name.startsWith(TEMPORARY_PREFIX)) await removeOld(name);
    await recordOrigin(disk);
    const store = new SnapshotStore(disk, NO_SNAPSHOTS, removeOld);
    const writer = await store.begin(info, contentBytes, () => Promise.resolve(false));
    try {
      for await (const chunk of content) await writer.write(chunk);
      await writer.finish();
      await recordRecovery(disk, info.index);
    } catch (error) {
      await writer.discard();
      throw error;
    }
    await fullDiskIsFatal(store.store(writer));
    // This reads the new snapshot back before it removes the old files.
    const { log } = await openLog(disk);
    await log.close();
    for (const name of [CHECKPOINT_NAME, PAGES_NAME, COMMIT_FILE.name]) await removeOld(name);
  } catch (error) {
    throw diskFailure(error, 'writing the recovered snapshot');
  }
}
