import { type Disk, silent } from '../../common/base/index.ts';
import { CHECKPOINT_NAME, PAGES_NAME } from '../../common/cluster/index.ts';
import type { SnapshotInfo } from '../raft/index.ts';
import { TEMPORARY_PREFIX } from './files/file-names.ts';
import { oldFileRemover } from './files/old-files.ts';
import { diskFailure, fullDiskIsFatal } from './log-errors.ts';
import { openLog } from './open-log.ts';
import { COMMIT_FILE } from './state-files/commit-file.ts';
import { recordOrigin } from './state-files/format-file.ts';
import { recordRecovery } from './state-files/recovery-file.ts';
import { SnapshotStore } from './writing/snapshot-store.ts';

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
