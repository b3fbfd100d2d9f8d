import {
  assert,
  type Disk,
  DiskError,
  type DiskFile,
  type FileInfo,
  ignoreMissing,
  type OpenMode,
} from '../../common/base/index.ts';
import { isFull } from './errors.ts';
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

/** Bytes read at a time where a whole file would take much memory. */
const PIECE_BYTES = 512 * 1024;
const ZEROES = new Uint8Array(PIECE_BYTES);

/** Whether all bytes are zero. A comparison is far faster than a loop. */
export function isZero(bytes: Uint8Array): boolean {
  for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
    const part = bytes.subarray(at, at + PIECE_BYTES);
    if (Buffer.compare(part, ZEROES.subarray(0, part.length)) !== 0) return false;
  }
  return true;
}

/** Fills `target` from offset `at`. A shorter file is a disk error, because the directory has just given its size. */
export async function readPart(
  file: DiskFile,
  { name, sizeBytes }: FileInfo,
  at: number,
  target: Uint8Array,
): Promise<Uint8Array> {
  const count = await file.read(at, target);
  if (count === target.length) return target;
  throw new DiskError('EIO', `${name} ended after ${at + count} of ${sizeBytes} bytes`);
}

/** Longer than an entry with its largest usual number of pages. */
const LONG_BYTES = 2.25 * 1024 * 1024;
const MAPPED_BYTES = 32 * 1024 * 1024;

/**
 * Returns zeroed memory for a file. After glibc has freed a block, each thread's heap keeps up to twice as much unused
 * memory, for good. Blocks of 32 MiB are exempt, and only their used part takes memory.
 */
function memoryFor({ sizeBytes }: FileInfo): Uint8Array {
  const bytes = sizeBytes > LONG_BYTES ? Math.max(sizeBytes, MAPPED_BYTES) : sizeBytes;
  return new Uint8Array(new ArrayBuffer(bytes), 0, sizeBytes);
}

export function readWhole(disk: Disk, info: FileInfo): Promise<Uint8Array> {
  const read = (file: DiskFile) => readPart(file, info, 0, memoryFor(info));
  return withFile(disk, info.name, 'read', read);
}

/** Marks a read that is started ahead. If the caller gives up before it awaits that, a failure does not matter. */
export function prefetch<T>(reading: Promise<T>): Promise<T> {
  reading.catch(() => undefined);
  return reading;
}

/** Like `readWhole`, for files of mostly zeroes: memory that is never written to takes neither time nor room. */
export function readSparse(disk: Disk, info: FileInfo): Promise<Uint8Array> {
  return withFile(disk, info.name, 'read', async (file) => {
    const bytes = memoryFor(info);
    const piece = new Uint8Array(Math.min(PIECE_BYTES, bytes.length));
    for (let at = 0; at < bytes.length; at += piece.length) {
      const part = await readPart(file, info, at, piece.subarray(0, bytes.length - at));
      if (!isZero(part)) bytes.set(part, at);
    }
    return bytes;
  });
}

/** Reads the beginning of a small file of unknown size, at most `limitBytes`. Returns nothing if there is no file. */
export async function readSmall(disk: Disk, name: string, limitBytes: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(limitBytes);
  const reading = withFile(disk, name, 'read', (file) => file.read(0, bytes));
  return bytes.subarray(0, (await reading.catch(ignoreMissing)) ?? 0);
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
    // On a full disk every block counts. Otherwise the next start would remove the file.
    await disk.remove(temporary).catch(() => undefined);
    throw error;
  }
}

/** Runs something, and repeats it after a full disk as long as room can be made for it. */
export async function withRoom<T>(
  run: () => Promise<T>,
  makeRoom: () => Promise<boolean>,
): Promise<T> {
  for (;;) {
    try {
      return await run();
    } catch (error) {
      if (!isFull(error) || !(await makeRoom())) throw error;
    }
  }
}

export async function publish(disk: Disk, name: string): Promise<void> {
  assert(!name.startsWith(TEMPORARY_PREFIX), 'publish takes the final name');
  await disk.rename(TEMPORARY_PREFIX + name, name);
  await disk.syncDirectory();
}

/** Removes files, and makes that durable with one sync. */
export async function removeDurably(disk: Disk, names: readonly string[]): Promise<void> {
  for (const name of names) await disk.remove(name);
  await disk.syncDirectory();
}

/** A crash leaves either the old or the new content of a sector. */
export const SECTOR_BYTES = 512;

/** Overwrites a small file in place, or creates it, durably. The content must fit into one sector. */
export async function writeInPlace(disk: Disk, name: string, bytes: Uint8Array): Promise<void> {
  assert(bytes.length <= SECTOR_BYTES, 'only what fits into a sector is written in place');
  const overwriting = withFile(disk, name, 'write', (file) => file.writeDurable(0, [bytes]));
  if (await overwriting.then(() => true, ignoreMissing)) return;
  // After a crash, a file that was growing may have its new length but not its content. A renamed file is whole.
  await writeTemporary(disk, name, [bytes]);
  try {
    await publish(disk, name);
  } catch (error) {
    // A file that is found later is assumed to have a durable name.
    await disk.remove(name);
    throw error;
  }
}
