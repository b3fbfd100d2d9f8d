import {
  DecodeError,
  type Disk,
  DiskError,
  type DiskFile,
  logIndex,
  QuorateError,
  term,
} from '../../../common/base/index.ts';
import type { PlacedDatabase } from '../../../common/cluster/index.ts';
import {
  decodeSnapshotMeta,
  isLz4Frame,
  Lz4FrameDecoder,
  SnapshotDecoder,
} from '../../../common/wire/index.ts';
import type { SnapshotInfo } from '../../raft/index.ts';
import { type DirectoryListing, type SnapshotFile, snapshotMetaName } from '../files/file-names.ts';
import { prefetch, readWhole } from '../files/whole-file.ts';
import { decodeFile, diskFailure, logDamaged } from '../log-errors.ts';
import type { PageFile } from './page-file.ts';

/** Minimum size of one read from a snapshot file. The better the data is compressed, the smaller the reads. */
const READ_BYTES_MIN = 1024;
const READ_BYTES_MAX = 256 * 1024;
/** Compressed bytes that are decoded at a time. They can expand by a factor of up to 255. */
const PIECE_BYTES = 16 * 1024;
/** Target for the decoded size of one read. Decoding that much blocks Raft for about a millisecond. */
const CONTENT_BYTES = 256 * 1024;
const META_BYTES_MAX = 2 * 1024 * 1024;

export interface StoredSnapshot extends SnapshotInfo {
  readonly file: SnapshotFile;
}

export interface SnapshotContent {
  readonly contentBytes: number;
  /**
   * The uncompressed content, in chunks that the caller owns. It can be iterated once, and leaving the loop closes the
   * file. Throws LOG_DAMAGED, DISK_FAILED.
   */
  readonly chunks: AsyncIterable<Uint8Array<ArrayBuffer>>;
  /** Closes the file. Needed if `chunks` is not read. Never throws. */
  close(): Promise<void>;
}

/** Reads the metadata of a snapshot. Throws LOG_DAMAGED if it cannot be used. */
export async function loadSnapshotInfo(
  disk: Disk,
  file: SnapshotFile,
  sizes: DirectoryListing['sizes'],
): Promise<StoredSnapshot> {
  const name = snapshotMetaName(file.name);
  const metaBytes = sizes.get(name) ?? 0;
  const location = { directory: disk.path, file: name };
  const affected = `the snapshot at entry ${file.index}`;
  if (metaBytes > META_BYTES_MAX)
    throw logDamaged(
      location,
      `it has ${metaBytes} bytes, more than the maximum of ${META_BYTES_MAX}`,
      affected,
    );
  const bytes = await readWhole(disk, { name, sizeBytes: metaBytes });
  const meta = decodeFile(location, bytes, decodeSnapshotMeta, affected);
  return { ...meta, index: logIndex(file.index), term: term(file.term), file };
}

/** Returns LOG_DAMAGED for a DecodeError in the content of a snapshot, and any other error as it is. */
function asDamage(error: unknown, disk: Disk, { file }: Pick<StoredSnapshot, 'file'>): unknown {
  if (!(error instanceof DecodeError)) return error;
  const location = { directory: disk.path, file: file.name };
  return logDamaged(location, error.message, `the snapshot at entry ${file.index}`);
}

/** Allocates memory for a chunk of this length. The receiver of the chunk owns it. */
export type TakeMemory = (bytes: number) => Uint8Array<ArrayBuffer>;

/** Opens compressed or raw content (disk-format.md §8.2). `closed` is called when the file is no longer needed. */
export async function openSnapshotContent(
  disk: Disk,
  snapshot: Pick<StoredSnapshot, 'file'>,
  take: TakeMemory = (bytes) => new Uint8Array(bytes),
  closed: () => void = () => undefined,
): Promise<SnapshotContent> {
  const file = await disk.open(snapshot.file.name, 'read').catch((error: unknown) => {
    closed();
    throw error;
  });
  let open = true;
  const close = async (): Promise<void> => {
    if (!open) return;
    open = false;
    closed();
    // Ignore a failure to close: the file was only read, so no data can be lost.
    await file.close().catch(() => undefined);
  };
  try {
    const { sizeBytes } = snapshot.file;
    const start = new Uint8Array(Math.min(64, sizeBytes));
    await file.read(0, start);
    if (!isLz4Frame(start)) {
      return { contentBytes: sizeBytes, chunks: reading(rawChunks(file, take, sizeBytes)), close };
    }
    const probe = new Lz4FrameDecoder();
    probe.write(start.subarray(0, 15), () => undefined);
    if (probe.contentBytes === undefined)
      throw new DecodeError('the LZ4 header does not give the uncompressed size');
    const chunks = reading(lz4Chunks(file, take, sizeBytes));
    return { contentBytes: probe.contentBytes, chunks, close };
  } catch (error) {
    await close();
    throw asReported(error);
  }

  function asReported(error: unknown): unknown {
    return diskFailure(asDamage(error, disk, snapshot), 'reading a snapshot');
  }

  async function* reading(chunks: Chunks): Chunks {
    try {
      yield* chunks;
    } catch (error) {
      throw asReported(error);
    } finally {
      await close();
    }
  }
}

type Chunks = AsyncGenerator<Uint8Array<ArrayBuffer>, void, undefined>;

async function* lz4Chunks(file: DiskFile, take: TakeMemory, sizeBytes: number): Chunks {
  const decoder = new Lz4FrameDecoder();
  // Double buffering: the next part of the file is read into one buffer while the other one is decompressed.
  let [current, coming] = [0, 1].map(() => new Uint8Array(Math.min(READ_BYTES_MAX, sizeBytes)));
  let readBytes = READ_BYTES_MIN;
  const readAhead = (from: number): Promise<number> =>
    prefetch(file.read(from, coming.subarray(0, readBytes)));
  let reading = readAhead(0);
  for (let offset = 0; ;) {
    const count = await reading;
    [current, coming] = [coming, current];
    reading = readAhead(offset + count);
    if (count === 0) break;
    const bytes = current.subarray(0, count);
    const ready: Uint8Array<ArrayBuffer>[] = [];
    let contentBytes = 0;
    let taken = 0;
    while (taken < bytes.length && contentBytes < CONTENT_BYTES) {
      const piece = bytes.subarray(taken, taken + PIECE_BYTES);
      // The decoder reuses its buffer, so the content must be copied.
      decoder.write(piece, (content) => {
        contentBytes += content.length;
        const copy = take(content.length);
        copy.set(content);
        ready.push(copy);
      });
      taken += piece.length;
    }
    offset += taken;
    const wanted = Math.round((CONTENT_BYTES * taken) / Math.max(contentBytes, 1));
    readBytes = Math.min(READ_BYTES_MAX, Math.max(READ_BYTES_MIN, wanted));
    if (taken < count) {
      // Yield to other work, and reread the undecoded bytes later. First await the read-ahead, which uses that buffer.
      await reading;
      reading = readAhead(offset);
    }
    yield* ready;
  }
  decoder.finish();
}

async function* rawChunks(file: DiskFile, take: TakeMemory, sizeBytes: number): Chunks {
  for (let offset = 0; offset < sizeBytes;) {
    const buffer = take(Math.min(READ_BYTES_MAX, sizeBytes - offset));
    const count = await file.read(offset, buffer);
    if (count === 0)
      throw new DiskError('EIO', `the snapshot file ended unexpectedly at byte ${offset}`);
    offset += count;
    yield buffer.subarray(0, count);
  }
}

/** Receives a snapshot's content at startup. The content must not be used until it has been verified. */
export interface SnapshotSink {
  /** Begins a snapshot, replacing any earlier content. Pages that do not fit in memory may be written to `pages`. */
  begin(info: SnapshotInfo, contentBytes: number, pages?: PageFile): void;
  /** Receives the next chunk of the snapshot, and may keep its memory. Reading waits for the returned promise. */
  chunk(bytes: Uint8Array<ArrayBuffer>): Promise<void>;
  /** Called instead of `begin` and `chunk` if startup uses the page file. Resolves to false if that is unusable. */
  placed?(state: SnapshotInfo, databases: readonly PlacedDatabase[]): Promise<boolean>;
  /** Reports progress: another `bytes` of the log were read. `totalBytes` is the size of all segments to read. */
  logRead?(bytes: number, totalBytes: number): void;
  /** If true, the loader verifies commands and then drops their data, so a long log needs little memory. */
  readonly dropsCommands?: boolean;
}

/** Verifies a snapshot by reading all of it. Uncompressed ones have no checksum, so only structure is checked. */
export async function verifySnapshot(
  disk: Disk,
  snapshot: StoredSnapshot,
  sink?: SnapshotSink,
  pages?: PageFile,
): Promise<void> {
  const { contentBytes, chunks } = await openSnapshotContent(disk, snapshot);
  sink?.begin(snapshot, contentBytes, pages);
  const ignore = (): void => undefined;
  const decoder = new SnapshotDecoder({ database: ignore, page: ignore, end: ignore });
  let length = 0;
  try {
    for await (const chunk of chunks) {
      length += chunk.length;
      decoder.write(chunk);
      await sink?.chunk(chunk);
    }
    decoder.finish();
    if (length !== contentBytes)
      throw new DecodeError(
        `the snapshot has ${length} bytes of content instead of ${contentBytes}`,
      );
  } catch (error) {
    throw asDamage(error, disk, snapshot);
  }
}

/** Whether an error means damaged data, as opposed to an I/O failure. */
export function isDamage(error: unknown): error is QuorateError {
  return error instanceof QuorateError && error.code === 'LOG_DAMAGED';
}
