import {
  assert,
  ByteReader,
  ByteWriter,
  DecodeError,
  LIMITS,
  PAGE_SIZE_BYTES,
  pad8,
  utf8,
  viewOf,
} from '../../base/index.ts';
import { type FieldParser, ParsedStream } from '../field-stream.ts';
import { encodeField, format, INTEGER, struct } from '../message-table.ts';
import { DATABASE_NAME_BYTES_MAX, readDatabaseName } from './command.ts';

const HEADER = struct({ format: format('snapshot', 1), databases: INTEGER });
const HEADER_BYTES = 16;
const WAL_HEADER_BYTES = 32;
const WAL_FRAME_HEADER_BYTES = 24;
const WAL_FRAME_BYTES = WAL_FRAME_HEADER_BYTES + PAGE_SIZE_BYTES;
/** Magic number of SQLite's WAL header, without its last bit, which gives the byte order of the checksums. */
const WAL_MAGIC = 0x377f0682;

/** Header of one database in a snapshot. Its pages follow in order, from 1 to `pages`. */
export interface SnapshotDatabase {
  readonly name: string;
  readonly pages: number;
}

/** Exact length of a snapshot's content in bytes (fsm.md §5). */
export function snapshotContentBytes(databases: readonly SnapshotDatabase[]): number {
  let bytes = HEADER_BYTES;
  for (const { name, pages } of databases) {
    bytes += pad8(utf8(name).length + 1) + 16 + pages * PAGE_SIZE_BYTES;
  }
  return bytes;
}

/** Encodes the header that starts a snapshot. The header and pages of each database follow it. */
export function encodeSnapshotHeader(databaseCount: number): Uint8Array<ArrayBuffer> {
  return encodeField(HEADER, { databases: databaseCount });
}

/** Encodes the header of one database in a snapshot. The format allows a WAL, whose size is always written as 0. */
export function encodeSnapshotDatabase(database: SnapshotDatabase): Uint8Array<ArrayBuffer> {
  assert(database.pages >= 1, 'a database without pages does not belong in a snapshot');
  assert(
    database.name !== '' && !database.name.includes('\0'),
    'the database name is empty or contains NUL',
  );
  return new ByteWriter(64)
    .text(database.name)
    .safe(database.pages * PAGE_SIZE_BYTES)
    .safe(0)
    .finish();
}

export interface SnapshotDecoderEvents {
  database(name: string): void;
  /**
   * Called with each page (numbered from 1). Snapshots of old C dqlite include a WAL, whose pages come after those of
   * the database file and replace them. `image` has 4096 bytes and is valid only during the call.
   */
  page(pageNumber: number, image: Uint8Array): void;
  /** The database is complete and consists of pages 1 to `pages`. Pages with higher numbers must be dropped. */
  end(pages: number): void;
}

/**
 * Decodes a snapshot that arrives in chunks of any size, including the WAL that dqlite before 1.17 writes. Buffers at
 * most one header or page at a time (W3). Throws DecodeError on anything malformed or missing.
 */
export class SnapshotDecoder extends ParsedStream {
  constructor(events: SnapshotDecoderEvents) {
    super('snapshot', readSnapshot(events));
  }
}

function* readSnapshot(events: SnapshotDecoderEvents): FieldParser {
  const { databases } = HEADER.read(new ByteReader(yield HEADER_BYTES));
  const names = new Set<string>();
  while (names.size < databases) {
    const name = yield* databaseName();
    if (names.has(name)) throw new DecodeError(`the database ${name} occurs twice in the snapshot`);
    names.add(name);
    const sizes = new ByteReader(yield 16);
    const { pages, frames } = imageSizes(sizes.safe(), sizes.safe());
    events.database(name);
    yield* readMainImage(pages, events);
    events.end(yield* readWal(pages, frames, events));
  }
}

type PageEvents = Pick<SnapshotDecoderEvents, 'page'>;

/** Converts the byte sizes of a database file and its WAL to numbers of pages and frames. Throws DecodeError. */
export function imageSizes(
  mainBytes: number,
  walBytes: number,
): { readonly pages: number; readonly frames: number } {
  const pages = mainBytes / PAGE_SIZE_BYTES;
  if (!Number.isInteger(pages) || pages > LIMITS.databasePages) {
    throw new DecodeError(`a database in the snapshot has the invalid size of ${mainBytes} bytes`);
  }
  const frames = walBytes === 0 ? 0 : (walBytes - WAL_HEADER_BYTES) / WAL_FRAME_BYTES;
  if (!Number.isInteger(frames) || frames < 0 || (walBytes !== 0 && frames === 0)) {
    throw new DecodeError(`a WAL in the snapshot has the invalid size of ${walBytes} bytes`);
  }
  if (pages === 0 && frames === 0) throw new DecodeError('a database in the snapshot has no pages');
  return { pages, frames };
}

export function* readMainImage(pages: number, events: PageEvents): FieldParser {
  for (let page = 1; page <= pages; page++) events.page(page, yield PAGE_SIZE_BYTES);
}

/**
 * Reads a WAL and returns the database's size in pages. Ignores salts and checksums, because a WAL in a snapshot has no
 * stale frames (fsm.md §5).
 */
export function* readWal(
  mainPages: number,
  frames: number,
  events: PageEvents,
): FieldParser<number> {
  if (frames === 0) return mainPages;
  const header = viewOf(yield WAL_HEADER_BYTES);
  if (((header.getUint32(0) ^ WAL_MAGIC) & ~1) !== 0)
    throw new DecodeError('a WAL has an invalid header');
  if (header.getUint32(8) !== PAGE_SIZE_BYTES)
    throw new DecodeError('a WAL has a page size other than 4096');
  let pages = 0;
  /** Numbers of the WAL's pages that lie beyond the end of the main database file. */
  const added = new Set<number>();
  for (let i = 0; i < frames; i++) {
    const frame = yield WAL_FRAME_BYTES;
    const pageNumber = viewOf(frame).getUint32(0);
    pages = viewOf(frame).getUint32(4);
    if (pageNumber === 0 || pageNumber > LIMITS.databasePages) {
      throw new DecodeError(`a WAL has the invalid page number ${pageNumber}`);
    }
    if (pageNumber > mainPages) added.add(pageNumber);
    events.page(pageNumber, frame.subarray(WAL_FRAME_HEADER_BYTES));
  }
  // The last frame must be a commit frame. Other frames have 0 in place of the database size.
  if (pages === 0 || pages > LIMITS.databasePages) {
    throw new DecodeError('a WAL does not end with a commit');
  }
  let present = Math.min(mainPages, pages);
  for (const number of added) if (number <= pages) present++;
  // The lock-byte page (at 1 GiB) may be missing from the WAL, because SQLite never writes it.
  const lockBytePage = 2 ** 30 / PAGE_SIZE_BYTES + 1;
  const absent = pages >= lockBytePage && mainPages < lockBytePage ? 1 : 0;
  if (present < pages - absent)
    throw new DecodeError('pages are missing from a database in the snapshot');
  return pages;
}

function* databaseName(): FieldParser<string> {
  const name = new Uint8Array(DATABASE_NAME_BYTES_MAX + 8);
  for (let at = 0; at < name.length; at += 8) {
    const word = yield 8;
    name.set(word, at);
    if (word.includes(0)) return readDatabaseName(new ByteReader(name.subarray(0, at + 8)));
  }
  throw new DecodeError('a database name in the snapshot is too long');
}
