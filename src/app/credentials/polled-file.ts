import { type Stats, statSync } from 'node:fs';
import { readFile, stat, statfs } from 'node:fs/promises';
import { ignoreFailure, settingsText } from '../../common/base/index.ts';

/**
 * Linux's types of file systems on which `stat` of a recently used file comes from memory, and is always current. On a
 * network file system it may block, or answer from a cache that only opening the file refreshes.
 */
const LOCAL_TYPES: ReadonlySet<number | undefined> = new Set([
  0xef53, // ext2 to ext4
  0x58465342, // XFS
  0x9123683e, // Btrfs
  0xf2f52010, // F2FS
  0x01021994, // tmpfs
  0x794c7630, // OverlayFS
]);
/** Two writes within a second can get the same timestamp, so it counts only after this many equal reads. */
const SETTLING_READS = 4;

/**
 * Returns a function that gives the current text of a file, to be called twice a second. For an unchanged local file it
 * makes one system call and wakes no other thread, whereas each of the four calls of a read wakes two.
 */
export function polledFile(path: string): () => Promise<string> {
  let known = { stamp: '', text: '', reads: 0, trustsStamp: false };
  return async () => {
    if (known.trustsStamp && stampOf(statSync(path)) === known.stamp) return known.text;
    const stamp = stampOf(await stat(path));
    const text = settingsText(await readFile(path));
    const reads = stamp === known.stamp && text === known.text ? known.reads + 1 : 1;
    known = { stamp, text, reads, trustsStamp: reads === SETTLING_READS && (await isLocal(path)) };
    return text;
  };
}

function stampOf({ dev, ino, size, ctimeMs, mtimeMs }: Stats): string {
  return [dev, ino, size, ctimeMs, mtimeMs].join();
}

async function isLocal(path: string): Promise<boolean> {
  return LOCAL_TYPES.has((await statfs(path).catch(ignoreFailure))?.type);
}
