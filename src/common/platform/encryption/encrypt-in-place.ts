import type { Disk, DiskFile, FileInfo } from '../../base/index.ts';
import {
  COPY_PREFIX,
  copiesIn,
  ENCRYPTION_NAME,
  EncryptedDisk,
  finishEncryption,
  withKeys,
} from './encrypted-disk.ts';
import { parseFileKeys } from './file-keys.ts';

const CHUNK_BYTES = 2 ** 20;
/** The files of a node, except its locks (disk-format.md §16). Other files in the directory are left alone. */
const OF_NODE =
  /^(metadata\d|(info|cluster)\.yaml|join|open-\d+|\d{16}-\d{16}|snapshot(-\d+){3}(\.meta)?|quorate-(?!lock)[a-z]+)$/;

/** Called after each chunk, with the bytes encrypted so far and their total. It may throw to cancel. */
export type EncryptionProgress = (doneBytes: number, totalBytes: number) => void;

/**
 * Encrypts the files of a node where they are, so that the directory may be a mount point. The caller must
 * hold the directory's lock. Throws DiskError.
 *
 * First every file gets an encrypted copy; a failure or crash until then leaves the directory unencrypted and intact.
 * Creating the marker file commits the change. Then the copies replace the originals, which the next lock can finish.
 */
export async function encryptInPlace(
  disk: Disk,
  encryptionKey: string,
  progress: EncryptionProgress,
): Promise<void> {
  const encrypted = new EncryptedDisk(disk, parseFileKeys(encryptionKey));
  // Throws if another process has encrypted the directory since the caller opened it.
  await withKeys(disk, undefined);
  await removeCopies(disk);
  const files = (await disk.list()).filter(({ name }) => OF_NODE.test(name));
  if (files.length === 0) return;
  try {
    await copyAll(disk, encrypted, files, progress);
  } catch (error) {
    await removeCopies(disk).catch(() => undefined);
    throw error;
  }
  await disk.rename(COPY_PREFIX + ENCRYPTION_NAME, ENCRYPTION_NAME);
  await finishEncryption(disk);
}

async function copyAll(
  disk: Disk,
  encrypted: Disk,
  files: readonly FileInfo[],
  progress: EncryptionProgress,
): Promise<void> {
  const totalBytes = files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  let doneBytes = 0;
  const chunk = new Uint8Array(CHUNK_BYTES);
  const copy = async (from: DiskFile, to: DiskFile): Promise<void> => {
    for (let offset = 0, length = 1; length > 0; offset += length) {
      length = await from.read(offset, chunk);
      await to.write(offset, [chunk.subarray(0, length)]);
      doneBytes += length;
      progress(doneBytes, totalBytes);
    }
  };
  for (const { name } of files) {
    const from = await disk.open(name, 'read');
    await create(encrypted, name, (to) => copy(from, to)).finally(() => from.close());
  }
  await create(encrypted, ENCRYPTION_NAME, () => Promise.resolve());
  await disk.syncDirectory();
}

async function create(
  encrypted: Disk,
  name: string,
  fill: (file: DiskFile) => Promise<void>,
): Promise<void> {
  const file = await encrypted.open(COPY_PREFIX + name, 'create');
  try {
    await fill(file);
    await file.sync();
  } finally {
    await file.close();
  }
}

async function removeCopies(disk: Disk): Promise<void> {
  for (const name of await copiesIn(disk)) await disk.remove(name);
}
