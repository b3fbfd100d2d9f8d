import type { Disk, FileInfo } from '../../../common/base/index.ts';
import { TEMPORARY_PREFIX } from '../files/file-names.ts';
import type { RemoveOld } from '../files/old-files.ts';
import { readPart, removeDurably, withFile } from '../files/whole-file.ts';
import type { Cleanup } from './load-directory.ts';

const PIECE_BYTES = 1024 * 1024;

/** Changes the files to match the log that startup loaded. If a crash interrupts this, the next startup finishes it. */
export async function applyCleanup(
  disk: Disk,
  cleanup: Cleanup,
  removeOld: RemoveOld,
): Promise<void> {
  for (const name of cleanup.leftovers) {
    // Nothing reads a temporary file. Any other leftover would be misread later, or its name is needed again.
    if (name.startsWith(TEMPORARY_PREFIX)) await removeOld(name);
    else await disk.remove(name);
  }
  // This also makes file names durable that a killed process never synced.
  await disk.syncDirectory();
  for (const file of cleanup.rewrite) await rewriteAndSync(disk, file, 0);
  for (const name of cleanup.segments) await removeDurably(disk, [name]);
  for (const segment of cleanup.shorten) await rewriteAndSync(disk, segment, segment.sizeBytes);
  for (const { name, closed } of cleanup.close) {
    await rewriteAndSync(disk, { name, sizeBytes: closed.sizeBytes }, 0);
    await disk.rename(name, closed.name);
    // Sync after each rename: if only a later segment's rename survived a crash, the log would have a gap.
    await disk.syncDirectory();
  }
}

/**
 * Truncates a file to `info.sizeBytes` and syncs it. Bytes from `rewriteFrom` on are rewritten first: if a sync failed
 * in the previous process, the OS may still return bytes that never reached the disk, and consider them clean (L9).
 */
function rewriteAndSync(disk: Disk, info: FileInfo, rewriteFrom: number): Promise<void> {
  return withFile(disk, info.name, 'write', async (file) => {
    for (let at = rewriteFrom; at < info.sizeBytes; at += PIECE_BYTES) {
      const piece = new Uint8Array(Math.min(PIECE_BYTES, info.sizeBytes - at));
      await file.write(at, [await readPart(file, info, at, piece)]);
    }
    await file.truncate(info.sizeBytes);
    await file.sync();
  });
}
