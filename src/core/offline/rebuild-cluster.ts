import {
  type Disk,
  logIndex,
  type Member,
  PAGE_SIZE_BYTES,
  term,
} from '../../common/base/index.ts';
import {
  encodeSnapshotDatabase,
  encodeSnapshotHeader,
  snapshotContentBytes,
} from '../../common/wire/index.ts';
import { DirectoryView, finishRecovery, openLog, recordRecovery } from '../log/index.ts';
import { databaseImages } from './database-images.ts';
import { readDirectory } from './read-directory.ts';
import { refused } from './survivors.ts';

export interface RebuildOptions {
  /** The node to which the directory belongs, which becomes the only member. */
  readonly member: Omit<Member, 'role'>;
  readonly lastTerm: number;
  readonly lastIndex: number;
  /** Log index at which the new cluster starts. Raised to `lastIndex + 1` if it is lower. */
  readonly index: number;
  /** Called with the number of pages written so far. Throwing from it cancels the recovery without any change. */
  readonly progress: (donePages: number, totalPages: number) => void;
}

/**
 * Turns a member's directory into that of a new one-member cluster that keeps everything in the log. A snapshot
 * replaces the log atomically, so an interruption leaves the old directory or the new one. The cluster gets a new name
 * at its next start, so that it ignores the former members (M20). The directory must be locked. Throws
 * RECOVERY_REFUSED, LOG_DAMAGED, DISK_FULL, DISK_FAILED.
 */
export async function rebuildCluster(disk: Disk, options: RebuildOptions): Promise<void> {
  const { member, lastTerm, lastIndex, progress } = options;
  const view = await DirectoryView.take(disk);
  try {
    const content = await readDirectory(view, member.id);
    if ('damage' in content) throw content.damage;
    const { loaded, replay } = content;
    if (loaded.lastTerm !== lastTerm || loaded.lastIndex !== lastIndex) {
      throw refused(
        `${disk.path} changed after it was inspected, so a node is running or has just run there. ` +
          'Stop that node and try again',
      );
    }
    const { log } = await openLog(disk, { found: loaded });
    try {
      const { databases } = replay;
      const newTerm = term(loaded.term + 1);
      const index = logIndex(Math.max(options.index, lastIndex + 1));
      const info = {
        index,
        term: newTerm,
        // Give the new configuration the newest index, so it supersedes any that the former members know (M20).
        configurationIndex: index,
        configuration: { members: [{ ...member, role: 'voter' }] },
      } as const;
      const totalPages = databases.reduce((sum, { pages }) => sum + pages, 0);
      let donePages = 0;
      const writer = await log.beginInstall(info, snapshotContentBytes(databases));
      try {
        await writer.write(encodeSnapshotHeader(databases.length));
        for await (const { database, first, images } of databaseImages(view, replay)) {
          if (first === 1) await writer.write(encodeSnapshotDatabase(database));
          await writer.write(images);
          donePages += images.length / PAGE_SIZE_BYTES;
          progress(donePages, totalPages);
        }
        await recordRecovery(disk, index);
      } catch (error) {
        await writer.abort();
        throw error;
      }
      await writer.finish();
      await log.persist([{ kind: 'metadata', term: newTerm, vote: 0n }]);
      await finishRecovery(disk, index);
    } finally {
      await log.close();
    }
  } finally {
    await view.close();
  }
}
