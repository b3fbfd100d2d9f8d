import {
  assert,
  ByteReader,
  ByteWriter,
  DecodeError,
  type Entry,
} from '../../../common/base/index.ts';
import {
  BATCH_ENTRIES_MAX,
  batchHeaderBytes,
  crc32,
  ENTRY_HEADER_BYTES,
  entriesFromPayload,
  readBatchHeader,
  writeBatchHeader,
} from '../../../common/wire/index.ts';

/** Size of the two checksums that precede the batch header (disk-format.md §4.2). */
const CHECKSUM_BYTES = 8;
/** Offset in a batch of three bytes, unused by dqlite, that mark the first batch written after a sync (`groupMark`). */
const MARK_OFFSET = CHECKSUM_BYTES + 8 + 9;
/** Offset of the length of the data in an entry header. */
const LENGTH_OFFSET = 12;
const BAD_DATA = 'a batch of log entries has a wrong data checksum';

/** Consecutive log entries to append. They are written as one batch, or several above `BATCH_ENTRIES_MAX`. */
export interface AppendBatch {
  readonly first: number;
  readonly entries: readonly Entry[];
}

/** Splits the batches that have more entries than a batch on disk can hold. */
export function split(batches: readonly AppendBatch[]): readonly AppendBatch[] {
  if (batches.every(({ entries }) => entries.length <= BATCH_ENTRIES_MAX)) return batches;
  const parts: AppendBatch[] = [];
  for (const { first, entries } of batches) {
    for (let at = 0; at < entries.length; at += BATCH_ENTRIES_MAX) {
      parts.push({ first: first + at, entries: entries.slice(at, at + BATCH_ENTRIES_MAX) });
    }
  }
  return parts;
}

export function batchBytes(entries: readonly Entry[]): number {
  let bytes = CHECKSUM_BYTES + batchHeaderBytes(entries.length);
  for (const { data } of entries) bytes += data.length;
  return bytes;
}

/**
 * Encodes a batch (disk-format.md §4.2) without copying the data. `mark` flags the first batch after a sync (0 = none).
 * It goes into three unused bytes of the first entry header, which dqlite ignores.
 */
export function encodeBatch(entries: readonly Entry[], mark = 0): Uint8Array[] {
  assert(
    entries.length > 0 && entries.length <= BATCH_ENTRIES_MAX,
    'a batch of log entries must have between 1 and BATCH_ENTRIES_MAX entries',
  );
  assert(mark >= 0 && mark < 2 ** 24, 'the mark of a batch of log entries must fit in 24 bits');
  const writer = ByteWriter.pooled()
    .expect(CHECKSUM_BYTES + batchHeaderBytes(entries.length))
    .safe(0);
  writeBatchHeader(writer, entries);
  const header = writer.finish();
  header[MARK_OFFSET] = mark;
  header[MARK_OFFSET + 1] = mark >>> 8;
  header[MARK_OFFSET + 2] = mark >>> 16;
  const chunks: Uint8Array[] = [header];
  let dataSum = 0;
  for (const { data } of entries) {
    chunks.push(data);
    dataSum = crc32(data, dataSum);
  }
  writer.patchU32(0, crc32(header.subarray(CHECKSUM_BYTES))).patchU32(4, dataSum);
  return chunks;
}

/**
 * Returns the mark for the first batch of a write group (batches that share one sync). A group starts only after the
 * previous one is durable, so a mark proves that all earlier bytes were durable. The mark depends on the offset, so a
 * segment that happens to be stored as data inside an entry is not mistaken for a real group.
 */
export function groupMark(offset: number): number {
  return (Math.imul((offset >>> 3) + 1, 0x9e3779b1) >>> 8) | 1;
}

export type FoundBatch =
  | {
      readonly kind: 'batch';
      readonly entries: readonly Entry[];
      readonly mark: number;
      readonly end: number;
    }
  /** The batch's header is intact but its data is damaged. The next batch, if any, begins at `end`. */
  | { readonly kind: 'bad-data'; readonly what: string; readonly end: number }
  | { readonly kind: 'bad-header'; readonly what: string }
  /** The batch is longer than the rest of the file. */
  | { readonly kind: 'past-end'; readonly what: string }
  /** The batch's checksums are right, but it has entries of an unknown type, written by a newer release. */
  | { readonly kind: 'unknown'; readonly what: string };

const PAST_END: FoundBatch = {
  kind: 'past-end',
  what: 'a batch of log entries runs past the end of the file',
};

/** Reads the batch at `offset`. Its entries share memory with `bytes`. Never throws. */
export function readBatch(bytes: Uint8Array, offset: number): FoundBatch {
  const bad = (what: string): FoundBatch => ({ kind: 'bad-header', what });
  if (bytes.length - offset < CHECKSUM_BYTES + batchHeaderBytes(1)) {
    return {
      kind: 'past-end',
      what: `only ${bytes.length - offset} bytes are left, too few for a batch of log entries`,
    };
  }
  const reader = new ByteReader(bytes, offset);
  const headerSum = reader.u32();
  const dataSum = reader.u32();
  const low = reader.u32();
  if (reader.u32() !== 0 || low === 0 || low > BATCH_ENTRIES_MAX)
    return bad('a batch of log entries has an invalid entry count');
  const start = offset + CHECKSUM_BYTES;
  const dataStart = start + batchHeaderBytes(low);
  if (dataStart > bytes.length) return PAST_END;
  // Check the lengths first: a damaged segment is probed at every offset, and a checksum each time would be too slow.
  let end = dataStart;
  for (let at = start + 8; at < dataStart; at += ENTRY_HEADER_BYTES) {
    reader.offset = at + LENGTH_OFFSET;
    const length = reader.u32();
    end += length;
    if (length % 8 !== 0) return bad('a log entry has an invalid length');
    if (end > bytes.length) return PAST_END;
  }
  if (crc32(bytes.subarray(start, dataStart)) !== headerSum)
    return bad('a batch of log entries has a wrong header checksum');
  try {
    const headers = readBatchHeader(new ByteReader(bytes, start), BATCH_ENTRIES_MAX);
    const payload = bytes.subarray(dataStart, end);
    if (crc32(payload) !== dataSum) return { kind: 'bad-data', what: BAD_DATA, end };
    const mark = markAt(bytes, offset);
    return { kind: 'batch', entries: entriesFromPayload(headers, payload), mark, end };
  } catch (error) {
    if (error instanceof DecodeError) return { kind: 'unknown', what: error.message };
    throw error;
  }
}

export function markAt(bytes: Uint8Array, offset: number): number {
  const at = offset + MARK_OFFSET;
  return at + 3 > bytes.length ? 0 : bytes[at] | (bytes[at + 1] << 8) | (bytes[at + 2] << 16);
}
