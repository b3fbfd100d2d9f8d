import {
  DecodeError,
  type Disk,
  DiskError,
  type DiskFile,
  type Entry,
  logIndex,
  type PlacedDatabase,
  QuorateError,
  term,
} from '../../common/base/index.ts';
import {
  decodeSnapshotMeta,
  isLz4Frame,
  Lz4FrameDecoder,
  SnapshotDecoder,
} from '../../common/wire/index.ts';
import type { SnapshotInfo } from '../raft/index.ts';
import { decodeFile, diskFailure, logDamaged } from './errors.ts';
import { type DirectoryListing, type SnapshotFile, snapshotMetaName } from './file-names.ts';
import type { PageFile } from './page-file.ts';
import { prefetch, readWhole } from './whole-file.ts';

/** Minimum number of bytes read at a time. The better the content is compressed, the smaller the pieces are. */
const READ_BYTES_MIN = 1024;
const READ_BYTES_MAX = 256 * 1024;
/** Bytes decoded at a time. The best compression makes them 255 times as long. */
const PIECE_BYTES = 16 * 1024;
/** Bytes of content wanted from one read. Decoding them keeps consensus waiting for about a millisecond. */
const CONTENT_BYTES = 256 * 1024;
const META_BYTES_MAX = 2 * 1024 * 1024;

export interface StoredSnapshot extends SnapshotInfo {
  readonly file: SnapshotFile;
}

export interface SnapshotContent {
  readonly contentBytes: number;
  /**
   * May be used once; leaving the loop closes the file. The receiver owns the chunks. Throws LOG_DAMAGED, DISK_FAILED.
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
  const place = { directory: disk.path, file: name };
  const affected = `the snapshot at entry ${file.index}`;
  if (metaBytes > META_BYTES_MAX) throw logDamaged(place, `it has ${metaBytes} bytes`, affected);
  const bytes = await readWhole(disk, { name, sizeBytes: metaBytes });
  const meta = decodeFile(place, bytes, decodeSnapshotMeta, affected);
  return { ...meta, index: logIndex(file.index), term: term(file.term), file };
}

/** Returns LOG_DAMAGED for a DecodeError in the content of a snapshot, and any other error as it is. */
function asDamage(error: unknown, disk: Disk, { file, index }: StoredSnapshot): unknown {
  if (!(error instanceof DecodeError)) return error;
  const place = { directory: disk.path, file: file.name };
  return logDamaged(place, error.message, `the snapshot at entry ${index}`);
}

/** Allocates memory for a chunk of this length. The receiver of the chunk owns it. */
export type TakeMemory = (bytes: number) => Uint8Array<ArrayBuffer>;

/** Opens compressed or raw content (disk-format.md §8.2). `closed` is called when the file is no longer needed. */
export async function openSnapshotContent(
  disk: Disk,
  snapshot: StoredSnapshot,
  take: TakeMemory = (bytes) => new Uint8Array(bytes),
  closed: () => void = () => undefined,
): Promise<SnapshotContent> {
  const file = await disk.open(snapshot.file.name, 'read');
  let open = true;
  const close = async (): Promise<void> => {
    if (!open) return;
    open = false;
    closed();
    // Closing a file that was only read loses nothing.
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
    if (probe.contentBytes === undefined) throw new DecodeError('lz4: no content size');
    return { contentBytes: probe.contentBytes, chunks: reading(lz4Chunks(file, take)), close };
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

async function* lz4Chunks(file: DiskFile, take: TakeMemory): Chunks {
  const decoder = new Lz4FrameDecoder();
  // The next part is read into one buffer while the other one is decoded.
  let [current, coming] = [new Uint8Array(READ_BYTES_MAX), new Uint8Array(READ_BYTES_MAX)];
  let readBytes = READ_BYTES_MIN;
  const readAhead = (from: number): Promise<number> =>
    prefetch(file.read(from, coming.subarray(0, readBytes)));
  let reading = readAhead(0);
  for (let offset = 0; ; ) {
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
      // The decoder uses its memory again, so whatever leaves this function must be a copy.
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
      // The rest is read again, so that other work gets a turn. Two reads must not use the same buffer at once.
      await reading;
      reading = readAhead(offset);
    }
    yield* ready;
  }
  decoder.finish();
}

async function* rawChunks(file: DiskFile, take: TakeMemory, sizeBytes: number): Chunks {
  for (let offset = 0; offset < sizeBytes; ) {
    const buffer = take(Math.min(READ_BYTES_MAX, sizeBytes - offset));
    const count = await file.read(offset, buffer);
    if (count === 0) throw new DiskError('EIO', `a snapshot ended at byte ${offset}`);
    offset += count;
    yield buffer.subarray(0, count);
  }
}

/**
 * Receives the content of a snapshot while it is checked. It counts only if it is sound. The log is read after that.
 */
export interface SnapshotSink {
  /** The content that follows replaces any earlier one. Pages without room in memory may be put into `pages`. */
  begin(info: SnapshotInfo, contentBytes: number, pages?: PageFile): void;
  /** The sink owns the memory of the chunk. The next chunk comes when this resolves. */
  chunk(bytes: Uint8Array<ArrayBuffer>): Promise<void>;
  /** Called instead if the pages stay in the page file. Returns false if they are not there. */
  placed?(state: SnapshotInfo, databases: readonly PlacedDatabase[]): Promise<boolean>;
  /** Called before the log is read, with the snapshot before it, whose content has come. undefined = that is void. */
  logBegins?(snapshot: StoredSnapshot | undefined): void;
  /** `bytes` further bytes of the log have been read, of `totalBytes` in all. */
  logRead?(bytes: number, totalBytes: number): void;
  /**
   * Receives all entries, segment by segment. `name`: current name of the file. Their data shares memory with `bytes`.
   * Only configurations keep it, so a long log needs little memory. If the log lies behind the snapshot,
   * `Recovered.entries` is empty, and these are void.
   */
  segment?(name: string, first: number, entries: readonly Entry[], bytes: Uint8Array): void;
}

/** Reads a snapshot to its end before anything is built on it. Raw content has no checksum, only a structure. */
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
    if (length !== contentBytes) throw new DecodeError(`${length} bytes, not ${contentBytes}`);
  } catch (error) {
    throw asDamage(error, disk, snapshot);
  }
}

/** Whether an error means that the bytes are damaged, and not that the disk does not answer. */
export function isDamage(error: unknown): error is QuorateError {
  return error instanceof QuorateError && error.code === 'LOG_DAMAGED';
}
