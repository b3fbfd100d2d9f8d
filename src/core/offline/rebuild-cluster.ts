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
import {
  DirectoryView,
  finishRecovery,
  LAST_RECOVERY_FILE,
  type LastRecovery,
  replaceLog,
} from '../log/index.ts';
import { databaseImages } from './database-images.ts';
import type { ScratchSpace } from './overlay.ts';
import { readDirectory } from './read-directory.ts';
import type { RecoveredState } from './recover-state.ts';
import { refused } from './survivors.ts';

export interface RebuildOptions {
  /** The node to which the directory belongs, which becomes the only member. */
  readonly member: Omit<Member, 'role'>;
  readonly lastTerm: number;
  readonly lastIndex: number;
  readonly scratch?: ScratchSpace;
  /** Log index at which the new cluster starts. Raised if the old log has reached it. */
  readonly index: number;
  /** Called with the number of pages written so far. Throwing from it cancels the recovery without any change. */
  readonly progress: (donePages: number, totalPages: number) => void;
}

/**
 * Turns a member's directory into that of a new one-member cluster that keeps all readable data. A snapshot
 * replaces the log atomically, so an interruption leaves the old directory or the new one. The cluster gets a new name
 * at its next start, so that it ignores the former members (M20). The directory must be locked. Throws
 * RECOVERY_REFUSED, LOG_DAMAGED, DISK_FULL, DISK_FAILED.
 */
export async function rebuildCluster(disk: Disk, options: RebuildOptions): Promise<void> {
  const { member, lastTerm, lastIndex, progress, scratch } = options;
  const view = await DirectoryView.take(disk);
  try {
    const content = await readDirectory(view, { id: member.id, scratch });
    const { loaded, sources, databases } = content;
    if (content.damage?.code === 'FORMAT_UNSUPPORTED') throw content.damage;
    if (content.lastTerm !== lastTerm || content.lastIndex !== lastIndex) {
      throw refused(
        `${disk.path} changed after it was inspected, so a node is running or has just run there. ` +
          'Stop that node and try again',
      );
    }
    if (loaded !== undefined) await finishRecovery(disk, loaded.snapshot?.index ?? 0);
    const index = logIndex(Math.max(options.index, sources.highestIndex + 1));
    const info = {
      index,
      term: term(Math.max(loaded?.term ?? 0, sources.highestTerm) + 1),
      // Give the new configuration the newest index, so it supersedes any that the former members know (M20).
      configurationIndex: index,
      configuration: { members: [{ ...member, role: 'voter' }] },
    } as const;
    await replaceLog(
      disk,
      info,
      snapshotContentBytes(databases),
      snapshotOf(view, content, progress),
    );
    // The recovery has taken effect. Without this record, the backups merely stay in their line, beyond a gap.
    await recordEnd(disk, { lastIndex, lastTerm, index }).catch(() => undefined);
  } finally {
    await view.close();
  }
}

/** A recovery that only repeats the previous one has given up the same entries. */
async function recordEnd(disk: Disk, recovery: LastRecovery): Promise<void> {
  const previous = await LAST_RECOVERY_FILE.load(disk);
  const first = previous?.index === recovery.lastIndex ? previous : recovery;
  await LAST_RECOVERY_FILE.store(disk, { ...first, index: recovery.index });
}

async function* snapshotOf(
  view: DirectoryView,
  state: RecoveredState,
  progress: RebuildOptions['progress'],
): AsyncGenerator<Uint8Array> {
  const totalPages = state.databases.reduce((sum, { pages }) => sum + pages, 0);
  let donePages = 0;
  yield encodeSnapshotHeader(state.databases.length);
  for await (const { database, first, images } of databaseImages(state)) {
    if (first === 1) yield encodeSnapshotDatabase(database);
    yield images;
    donePages += images.length / PAGE_SIZE_BYTES;
    progress(donePages, totalPages);
  }
  // Removing the old files frees their space only once they are closed.
  await view.close();
}
