import { writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { FileLocation } from '../../client/index.ts';
import {
  type Disk,
  DiskLayer,
  PAGE_SIZE_BYTES,
  QuorateError,
  valueLines,
} from '../../common/base/index.ts';
import {
  BLOCK_BYTES,
  EncryptedDisk,
  FileCipher,
  HEADER_BYTES,
  keyIdIn,
  parseFileKeys,
  renamePath,
  StoredFile,
  sizeOfContent,
} from '../../common/platform/index.ts';
import type { Manifest } from './manifest.ts';

const PIECE_BYTES = 1024 * 1024;

/**
 * Whether a backup is encrypted. Early releases record no key, but only an encrypted database is not a whole number of
 * pages. The recorded sizes decide, since a file may have been truncated.
 */
export function isEncryptedBackup({ databases }: Manifest): boolean {
  return databases.some(({ bytes }) => bytes % PAGE_SIZE_BYTES > 0);
}

/** Returns the ids of the keys in a key file, beginning with the one that encrypts; none without a key file. */
export function keyIdsOf(encryptionKey: string | undefined): readonly string[] {
  return encryptionKey === undefined ? [] : parseFileKeys(encryptionKey).map(({ id }) => id);
}

/** Returns the text of a key file that has only the key with this id; undefined = `encryptionKey` lacks it. */
export function keyWithId(encryptionKey: string | undefined, id: string): string | undefined {
  return valueLines(encryptionKey ?? '').find(({ value }) => keyIdsOf(value)[0] === id)?.value;
}

/** Returns the content of a small backup file as it is stored: encrypted if there is a key, otherwise unchanged. */
export function encryptedBytes(
  bytes: Uint8Array<ArrayBuffer>,
  encryptionKey: string | undefined,
): Uint8Array<ArrayBuffer> {
  if (encryptionKey === undefined) return bytes;
  const cipher = new FileCipher();
  const file = new Uint8Array(HEADER_BYTES + bytes.length + BLOCK_BYTES);
  file.set(cipher.sealedWith(parseFileKeys(encryptionKey)[0]));
  file.set(bytes, HEADER_BYTES);
  const end = HEADER_BYTES + Math.ceil(bytes.length / BLOCK_BYTES) * BLOCK_BYTES;
  cipher.encrypt(0, file.subarray(HEADER_BYTES, end));
  return file;
}

/** Undoes `encryptedBytes`; undefined = the file names a key that is not given. A damaged file yields noise. */
export function decryptedBytes(
  stored: Uint8Array,
  encryptionKey: string | undefined,
): Uint8Array | undefined {
  const id = stored.length < HEADER_BYTES ? undefined : keyIdIn(stored);
  if (id === undefined) return stored;
  const key = keyWithId(encryptionKey, id);
  if (key === undefined) return undefined;
  const size = sizeOfContent(stored.length);
  const blocks = new Uint8Array(Math.ceil(size / BLOCK_BYTES) * BLOCK_BYTES);
  blocks.set(stored.subarray(HEADER_BYTES, HEADER_BYTES + blocks.length));
  FileCipher.open(stored, parseFileKeys(key))?.decrypt(0, blocks);
  return blocks.subarray(0, size);
}

/** Wraps a `Disk` so that it skips directory syncs. The caller syncs once, after it has written all files. */
class SyncedLater extends DiskLayer {
  override syncDirectory(): Promise<void> {
    return Promise.resolve();
  }
}

/**
 * Returns a function that gives the `FileLocation` for writing a named file into `directory`, encrypted if there is a key.
 * Nobody else may write to the directory, and the caller must sync it to make the file names durable.
 */
export function backupFilesIn(
  directory: Disk,
  encryptionKey: string | undefined,
): (name: string) => FileLocation {
  const plain = new SyncedLater(directory);
  const disk =
    encryptionKey === undefined ? plain : new EncryptedDisk(plain, parseFileKeys(encryptionKey));
  return (name) => ({
    disk,
    name,
    isTaken: () => Promise.resolve(false),
    publish: async (from) => {
      await disk.rename(from, name);
      return true;
    },
  });
}

/** Opens a file of a backup. Throws OPTIONS if the file is encrypted and `encryptionKey` cannot decrypt it. */
export function openBackupFile(path: string, encryptionKey: string | undefined): StoredFile {
  const file = new StoredFile(path, encryptionKey);
  if (file.missingKey === undefined) return file;
  file.close();
  const remedy = 'pass a key file that contains that key (--backup-key-file)';
  throw new QuorateError(
    'OPTIONS',
    `${path} is encrypted with the key ${file.missingKey}: ${remedy}`,
  );
}

/**
 * Returns `path`, or for an encrypted file a decrypted copy in `directory`. `begins` is told where that copy grows. Throws
 * OPTIONS for a wrong key.
 */
export async function decryptedPath(
  path: string,
  directory: string,
  encryptionKey: string | undefined,
  signal?: AbortSignal,
  begins?: (copy: string, totalBytes: number) => void,
): Promise<string> {
  const source = openBackupFile(path, encryptionKey);
  const plain = join(directory, `${basename(path)}.plain`);
  try {
    if (!source.isEncrypted) return path;
    begins?.(plain, source.sizeBytes);
    await writeFile(plain, piecesOf(source), { mode: 0o600, signal });
  } finally {
    source.close();
  }
  const file = join(directory, basename(path));
  await renamePath(plain, file);
  return file;
}

/** Yields the content of a file in one buffer, which each piece overwrites. */
export function* piecesOf(file: StoredFile): Generator<Uint8Array> {
  const piece = new Uint8Array(PIECE_BYTES);
  for (let at = 0; at < file.sizeBytes; at += PIECE_BYTES)
    yield piece.subarray(0, file.read(at, piece));
}
