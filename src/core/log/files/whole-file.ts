import {
  assert,
  type Disk,
  DiskError,
  type DiskFile,
  type FileInfo,
  ignoreMissing,
  type OpenMode,
} from '../../../common/base/index.ts';
import { isFull } from '../log-errors.ts';
import { TEMPORARY_PREFIX } from './file-names.ts';

export async function withFile<T>(
  disk: Disk,
  name: string,
  mode: OpenMode,
  use: (file: DiskFile) => Promise<T>,
): Promise<T> {
  const file = await disk.open(name, mode);
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}

/** Size of the pieces in which large files are read and compared, to limit memory use. */
const PIECE_BYTES = 512 * 1024;
const ZEROES = new Uint8Array(PIECE_BYTES);

/** Whether all bytes are zero. `Buffer.compare` is far faster than a loop over the bytes. */
export function isZero(bytes: Uint8Array): boolean {
  for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
    const part = bytes.subarray(at, at + PIECE_BYTES);
    if (Buffer.compare(part, ZEROES.subarray(0, part.length)) !== 0) return false;
  }
  return true;
}

/** Fills `target` from offset `at`. A short read is a disk error, because the file's size was just listed. */
export async function readPart(
  file: DiskFile,
  { name, sizeBytes }: FileInfo,
  at: number,
  target: Uint8Array,
): Promise<Uint8Array> {
  const count = await file.read(at, target);
  if (count === target.length) return target;
  throw new DiskError(
    'EIO',
    `the file ${name} ended unexpectedly after ${at + count} of ${sizeBytes} bytes`,
  );
}

/** Files above this size, which is just over the largest usual log entry, get a buffer of at least MAPPED_BYTES. */
const LONG_BYTES = 2.25 * 1024 * 1024;
const MAPPED_BYTES = 32 * 1024 * 1024;

/**
 * Returns a zeroed buffer for a file, rounding large ones up to 32 MiB. After glibc frees a smaller block, each
 * thread's heap permanently keeps up to twice its size. 32 MiB blocks are exempt, and use memory only where touched.
 */
function memoryFor(sizeBytes: number): Uint8Array {
  const bytes = sizeBytes > LONG_BYTES ? Math.max(sizeBytes, MAPPED_BYTES) : sizeBytes;
  return new Uint8Array(new ArrayBuffer(bytes), 0, sizeBytes);
}

export function readWhole(disk: Disk, info: FileInfo): Promise<Uint8Array> {
  return readRest(disk, info, 0);
}

/** Reads a file from offset `at` to its end. */
export function readRest(disk: Disk, info: FileInfo, at: number): Promise<Uint8Array> {
  const read = (file: DiskFile) => readPart(file, info, at, memoryFor(info.sizeBytes - at));
  return withFile(disk, info.name, 'read', read);
}

/** Prevents an unhandled rejection from a read-ahead that the caller may never await. */
export function prefetch<T>(reading: Promise<T>): Promise<T> {
  reading.catch(() => undefined);
  return reading;
}

/** Like `readWhole`, for files of mostly zeroes. Does not copy zero parts, which then cost no time or memory. */
export function readSparse(disk: Disk, info: FileInfo): Promise<Uint8Array> {
  return withFile(disk, info.name, 'read', async (file) => {
    const bytes = memoryFor(info.sizeBytes);
    const piece = new Uint8Array(Math.min(PIECE_BYTES, bytes.length));
    for (let at = 0; at < bytes.length; at += piece.length) {
      const part = await readPart(file, info, at, piece.subarray(0, bytes.length - at));
      if (!isZero(part)) bytes.set(part, at);
    }
    return bytes;
  });
}

/** Reads up to `limitBytes` from the start of a small file. Returns an empty array if the file is missing. */
export async function readSmall(disk: Disk, name: string, limitBytes: number): Promise<Uint8Array> {
  const reading = withFile(disk, name, 'read', async (file) => {
    const bytes = new Uint8Array(limitBytes);
    return bytes.subarray(0, await file.read(0, bytes));
  });
  return (await reading.catch(ignoreMissing)) ?? new Uint8Array();
}

/** Writes a file under a temporary name and makes its content durable. `publish` gives it its name. */
export async function writeTemporary(
  disk: Disk,
  name: string,
  chunks: readonly Uint8Array[],
): Promise<void> {
  const temporary = TEMPORARY_PREFIX + name;
  await disk.remove(temporary);
  const file = await disk.open(temporary, 'create');
  try {
    await file.write(0, chunks);
    await file.sync();
    await file.close();
  } catch (error) {
    await file.close().catch(() => undefined);
    // Remove the file now to free space on a full disk. If that fails, the next startup removes it.
    await disk.remove(temporary).catch(() => undefined);
    throw error;
  }
}

/** Calls `run`, and retries after a full disk as long as `freeSpace` can free space. */
export async function retryWhileFull<T>(
  run: () => Promise<T>,
  freeSpace: () => Promise<boolean>,
): Promise<T> {
  for (;;) {
    try {
      return await run();
    } catch (error) {
      if (!isFull(error) || !(await freeSpace())) throw error;
    }
  }
}

/** Durably gives a temporary file its final name. `waitMs` is as for `Disk.rename`. */
export async function publish(disk: Disk, name: string, waitMs?: number): Promise<void> {
  assert(
    !name.startsWith(TEMPORARY_PREFIX),
    'publish() needs the final name of the file, not the temporary one',
  );
  await disk.rename(TEMPORARY_PREFIX + name, name, waitMs);
  await disk.syncDirectory();
}

/** Removes files, and makes that durable with one sync. */
export async function removeDurably(disk: Disk, names: readonly string[]): Promise<void> {
  for (const name of names) await disk.remove(name);
  await disk.syncDirectory();
}

/** Size of a disk sector. A write within one sector is atomic: a crash leaves the old content or the new. */
export const SECTOR_BYTES = 512;

/** Overwrites a small file in place, or creates it, durably. The content must fit into one sector. */
export async function writeInPlace(disk: Disk, name: string, bytes: Uint8Array): Promise<void> {
  assert(
    bytes.length <= SECTOR_BYTES,
    'a file that is overwritten in place must fit in one disk sector',
  );
  const overwriting = withFile(disk, name, 'write', (file) => file.writeDurable(0, [bytes]));
  if (await overwriting.then(() => true, ignoreMissing)) return;
  // Create the file by a rename, because after a crash a growing file may have its new length but not its content.
  await writeTemporary(disk, name, [bytes]);
  try {
    await publish(disk, name);
  } catch (error) {
    // The rename may not be durable. Remove the file, or a later call would find it and assume that its name is.
    await disk.remove(name);
    throw error;
  }
}
