import type { Disk, FileInfo } from '../../common/base/index.ts';
import type { Cleanup } from './load-directory.ts';
import { readPart, removeDurably, withFile } from './whole-file.ts';

const PIECE_BYTES = 1024 * 1024;

/** Makes the files match the log that was loaded. After a crash, the next start loads the same log and continues. */
export async function applyCleanup(disk: Disk, cleanup: Cleanup): Promise<void> {
  // With this sync, names that a killed process left only in caches become durable before anything builds on them.
  await removeDurably(disk, cleanup.leftovers);
  for (const file of cleanup.rewrite) await settle(disk, file, 0);
  for (const name of cleanup.segments) await removeDurably(disk, [name]);
  for (const segment of cleanup.shorten) await settle(disk, segment, segment.sizeBytes);
  for (const { name, closed } of cleanup.close) {
    await settle(disk, { name, sizeBytes: closed.sizeBytes }, 0);
    await disk.rename(name, closed.name);
    // One segment after another: a later segment under its final name would leave a gap before it.
    await disk.syncDirectory();
  }
}

/**
 * Cuts a file to the size that was read, and makes it durable. After a failed sync of the last process, the system may
 * show bytes that never reached the medium and take them for written, so those from `doubtedFrom` on are written again
 * (L9).
 */
function settle(disk: Disk, info: FileInfo, doubtedFrom: number): Promise<void> {
  return withFile(disk, info.name, 'write', async (file) => {
    for (let at = doubtedFrom; at < info.sizeBytes; at += PIECE_BYTES) {
      const piece = new Uint8Array(Math.min(PIECE_BYTES, info.sizeBytes - at));
      await file.write(at, [await readPart(file, info, at, piece)]);
    }
    await file.truncate(info.sizeBytes);
    await file.sync();
  });
}
