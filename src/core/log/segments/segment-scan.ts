import { ByteReader, ByteWriter, type Disk, type Entry } from '../../../common/base/index.ts';
import type { ClosedSegment } from '../files/file-names.ts';
import { isZero, readRest, readWhole, SECTOR_BYTES } from '../files/whole-file.ts';
import { type DamageLocation, formatUnsupported, logDamaged } from '../log-errors.ts';
import { type FoundBatch, groupMark, markAt, readBatch } from './batch.ts';

/** Length of a segment's header, which holds only the format version and precedes the first batch. */
export const SEGMENT_HEADER_BYTES = 8;
const FORMAT = 1n;
/** Open segments below this size were fully preallocated. C dqlite nodes extend larger ones as they write. */
const ALLOCATED_BYTES = 8 * 1024 * 1024;

/** The format version, with which every segment that has entries begins. */
export const SEGMENT_HEADER: Uint8Array = new ByteWriter(8).u64(FORMAT).finish();

export interface ScannedSegment {
  readonly entries: readonly Entry[];
  /** Offset after the last good batch; 0 if the segment was never used. */
  readonly usedBytes: number;
  /** Whether leftover bytes, such as a torn write, follow the last good batch. */
  readonly torn: boolean;
}

const UNUSED: ScannedSegment = { entries: [], usedBytes: 0, torn: false };

/**
 * Reads a closed segment, in which every batch must be whole. Zeroes at the end come from a truncation that a crash has
 * undone. Throws LOG_DAMAGED or FORMAT_UNSUPPORTED.
 */
export function scanClosedSegment(
  bytes: Uint8Array,
  first: number,
  last: number,
  location: DamageLocation,
): ScannedSegment {
  const affected = `entries ${first} to ${last}`;
  if (bytes.length === 0) throw logDamaged(location, 'it is empty', affected);
  const isAtEnd = (at: number, count: number): boolean =>
    at >= bytes.length || count > last - first;
  const { entries, offset, bad, misplaced } = readBatches(bytes, location, affected, isAtEnd);
  if (bad !== undefined) {
    throw logDamaged(
      { ...location, offset },
      bad.what,
      `entries ${first + entries.length} to ${last}`,
    );
  }
  if (misplaced !== undefined) throw misplaced;
  if (entries.length !== last - first + 1) {
    const what = `it holds ${entries.length} entries, but its name says ${last - first + 1}`;
    throw logDamaged(location, what, affected);
  }
  if (!isZero(bytes.subarray(offset))) {
    throw logDamaged(
      { ...location, offset },
      'it has unexpected bytes after its last entry',
      `entries from ${last}`,
    );
  }
  return { entries, usedBytes: offset, torn: offset < bytes.length };
}

/** Reads the entries of a closed segment from its file. Throws like `scanClosedSegment`, and DiskError. */
export async function readClosedSegment(
  disk: Disk,
  segment: ClosedSegment,
): Promise<readonly Entry[]> {
  const location = { directory: disk.path, file: segment.name };
  return scanClosedSegment(await readWhole(disk, segment), segment.first, segment.last, location)
    .entries;
}

/** The beginning of a batch in a segment: its offset, and the index of its first entry. */
export interface BatchPosition {
  readonly offset: number;
  readonly index: number;
}

/**
 * Reads the entries of a segment from a batch on. Returns undefined unless the rest of the file consists of exactly the
 * expected entries; `readClosedSegment` then tells what is wrong. Throws DiskError.
 */
export async function readSegmentFrom(
  disk: Disk,
  segment: ClosedSegment,
  { offset, index }: BatchPosition,
): Promise<readonly Entry[] | undefined> {
  const bytes = await readRest(disk, segment, offset);
  const entries: Entry[] = [];
  for (let at = 0; at < bytes.length;) {
    const found = readBatch(bytes, at);
    if (found.kind !== 'batch') return undefined;
    if (found.mark !== 0 && found.mark !== groupMark(offset + at)) return undefined;
    for (const entry of found.entries) entries.push(entry);
    at = found.end;
  }
  return index + entries.length === segment.last + 1 ? entries : undefined;
}

/**
 * Reads an open segment up to its last good batch. A crash can only tear the last write, which was never acknowledged.
 * If a batch from a later write follows the bad one, the bad one had been durable, so the file is damaged. Throws
 * LOG_DAMAGED or FORMAT_UNSUPPORTED.
 */
export function scanOpenSegment(
  bytes: Uint8Array,
  first: number,
  location: DamageLocation,
): ScannedSegment {
  if (bytes.length < SEGMENT_HEADER_BYTES || isZero(bytes)) return UNUSED;
  const affected = `entries from ${first}`;
  if (isZero(bytes.subarray(0, SEGMENT_HEADER_BYTES))) {
    if (!isZero(bytes.subarray(0, SECTOR_BYTES))) {
      throw logDamaged(
        { ...location, offset: 0 },
        'its format version is 0, which is invalid',
        affected,
      );
    }
    // The segment's header is written with the first batch, so a torn first write may leave the first sector empty.
    checkIsLast(bytes, { ...location, offset: 0 }, true, affected);
    return { ...UNUSED, torn: true };
  }
  // Sixteen zero bytes mean the end of the data, because no batch begins like that.
  const isAtEnd = (at: number): boolean => isZero(bytes.subarray(at, at + 16));
  const { entries, offset, bad, misplaced } = readBatches(bytes, location, affected, isAtEnd);
  const rest = `entries from ${first + entries.length}`;
  if (bad?.kind === 'past-end' && bytes.length < ALLOCATED_BYTES) {
    throw logDamaged(
      { ...location, offset },
      `${bad.what}, although the file was preallocated`,
      rest,
    );
  }
  if (misplaced !== undefined) throw misplaced;
  const torn = !isZero(bytes.subarray(offset));
  // Unlike C dqlite, Quorate marks the first batch of each write. No crash can separate this mark from the header.
  const ours = markAt(bytes, SEGMENT_HEADER_BYTES) === groupMark(SEGMENT_HEADER_BYTES);
  if (torn) checkIsLast(bytes, { ...location, offset }, ours, rest);
  return { entries, usedBytes: entries.length === 0 ? 0 : offset, torn };
}

/** The good batches at the beginning of a segment. */
interface Batches {
  readonly entries: readonly Entry[];
  /** Offset after the last good batch. `bad` describes the invalid batch at that offset, if any. */
  readonly offset: number;
  readonly bad: Exclude<FoundBatch, { kind: 'batch' }> | undefined;
  /** A LOG_DAMAGED error, if a batch is intact but its header shows that it was written for another file offset. */
  readonly misplaced: Error | undefined;
}

/** Reads batches up to a bad one, or until `isAtEnd`, which gets the offset and the number of entries so far. */
function readBatches(
  bytes: Uint8Array,
  location: DamageLocation,
  affected: string,
  isAtEnd: (offset: number, count: number) => boolean,
): Batches {
  checkFormat(bytes, location, affected);
  const entries: Entry[] = [];
  let offset = SEGMENT_HEADER_BYTES;
  let bad: Batches['bad'];
  // Quorate tags batches with a hash of their offset, C nodes leave garbage there. Trust the tags once one matches.
  let hasMarks = false;
  let misplaced: Error | undefined;
  while (!isAtEnd(offset, entries.length)) {
    const found = readBatch(bytes, offset);
    if (found.kind === 'unknown') throw formatUnsupported({ ...location, offset }, found.what);
    if (found.kind !== 'batch') {
      bad = found;
      break;
    }
    if (found.mark === groupMark(offset)) hasMarks = true;
    else if (found.mark !== 0) {
      misplaced ??= logDamaged(
        { ...location, offset },
        'a batch of log entries is at the wrong offset in the file',
        affected,
      );
    }
    for (const entry of found.entries) entries.push(entry);
    offset = found.end;
  }
  return { entries, offset, bad, misplaced: hasMarks ? misplaced : undefined };
}

/**
 * Throws LOG_DAMAGED if a batch from a later write follows the bad one at `location`, since a crash damages only the
 * last write (L6). C nodes do not mark where a write begins, so unless the segment is `ours` any good batch counts as
 * later: refusing to start is better than losing entries.
 */
function checkIsLast(
  bytes: Uint8Array,
  location: Required<DamageLocation>,
  ours: boolean,
  affected: string,
): void {
  for (let at = Math.max(location.offset, SEGMENT_HEADER_BYTES); at < bytes.length;) {
    const found = readBatch(bytes, at);
    const proves = found.kind === 'batch' && (!ours || found.mark === groupMark(at));
    if (proves && at !== SEGMENT_HEADER_BYTES) {
      const what = `a batch of log entries is unreadable, although a later batch (at byte ${at}) is intact`;
      throw logDamaged(location, what, affected);
    }
    at = 'end' in found ? found.end : at + 8;
  }
}

function checkFormat(bytes: Uint8Array, location: DamageLocation, affected: string): void {
  if (bytes.length < SEGMENT_HEADER_BYTES) {
    throw logDamaged(location, `it has only ${bytes.length} bytes`, affected);
  }
  const format = new ByteReader(bytes).u64();
  if (format === FORMAT) return;
  // A format version from 2 to 255 is taken to come from a newer release. Any other value is treated as damage.
  if (format > FORMAT && format < 256n)
    throw formatUnsupported(location, `its format version is ${format}`);
  throw logDamaged(location, `its format version is ${format}, which is invalid`, affected);
}
