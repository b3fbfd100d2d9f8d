import {
  assert,
  ByteReader,
  ByteWriter,
  DecodeError,
  PAGE_SIZE_BYTES,
  pad8,
  utf8,
} from '../../base/index.ts';

/** Header size of a command in the Raft log: one byte each for format, type and a partial-transaction flag. */
const HEADER_BYTES = 8;
const FORMAT = 1;
const TYPE_OPEN = 1;
const TYPE_FRAMES = 2;
/** The highest known command type. Type 3 (UNDO) has no constant, because no code refers to it. */
const TYPE_CHECKPOINT = 4;
const PAGE_NUMBER_MAX = 2 ** 31 - 1;
/** Third header byte of a log entry that holds only part of a transaction. Other implementations always write 0. */
const PART = 1;
/** Greatest length of a database name in the replicated formats, in bytes (fsm.md §1). */
export const DATABASE_NAME_BYTES_MAX = 504;

/** Says which part of a transaction a log entry holds, as a large one takes several entries (fsm.md §2.3). */
export interface FramesPart {
  /** Number of pages of the same transaction in earlier entries. */
  readonly before: number;
  readonly isLast: boolean;
}

const WHOLE: FramesPart = { before: 0, isLast: true };

/** Pages of one transaction of one database (fsm.md §2): all of them, unless the transaction takes several entries. */
export interface FramesCommand extends FramesPart {
  readonly kind: 'frames';
  readonly database: string;
  /** Page numbers, from 1. If a page occurs several times, its last occurrence has the valid content. */
  readonly pageNumbers: Uint32Array;
  /** The page images in the order of `pageNumbers`, 4096 bytes each. A view of the entry's data, not a copy. */
  readonly images: Uint8Array;
}

/** A decoded command from the Raft log. 'historic' = OPEN, UNDO or CHECKPOINT from old dqlite, which is ignored. */
export type Command = FramesCommand | { readonly kind: 'historic' };

/** Encodes a transaction's pages as a FRAMES command. `copyPage` writes each page in place, saving a copy (W5). */
export function encodeFrames(
  database: string,
  pageNumbers: ArrayLike<number>,
  copyPage: (pageNumber: number, target: Uint8Array) => void,
  part: FramesPart = WHOLE,
): Uint8Array<ArrayBuffer> {
  const writer = ByteWriter.pooled();
  writer.utf8(database);
  const name = writer.finish();
  const count = pageNumbers.length;
  assert(count > 0, 'a FRAMES command must have at least one page');
  assert(
    name.length > 0 && name.length <= DATABASE_NAME_BYTES_MAX,
    'the database name is empty or too long',
  );
  assert(!name.includes(0), 'the database name contains NUL');
  const headerBytes = HEADER_BYTES + pad8(name.length + 1) + 16 + 8 + count * 8;
  const bytes = new Uint8Array(headerBytes + count * PAGE_SIZE_BYTES);
  const view = new DataView(bytes.buffer);
  bytes[0] = FORMAT;
  bytes[1] = TYPE_FRAMES;
  bytes.set(name, HEADER_BYTES);
  let at = headerBytes - count * 8 - 16;
  if (part.before > 0 || !part.isLast) bytes[2] = PART;
  // The count of pages in earlier entries reuses the field in which old implementations stored a transaction id.
  view.setUint32(at - 8, part.before, true);
  if (part.isLast) bytes[at + 4] = 1;
  view.setUint32(at + 8, count, true);
  view.setUint16(at + 12, PAGE_SIZE_BYTES, true);
  at += 16;
  for (let i = 0; i < count; i++) {
    const page = pageNumbers[i];
    assert(page >= 1 && page <= PAGE_NUMBER_MAX, () => `invalid page number ${page}`);
    view.setUint32(at, page, true);
    at += 8;
  }
  for (let i = 0; i < count; i++) {
    copyPage(pageNumbers[i], bytes.subarray(at, at + PAGE_SIZE_BYTES));
    at += PAGE_SIZE_BYTES;
  }
  return bytes;
}

/** Returns the content of the page at `index` (from 0) in a FRAMES command, as a view and not a copy. */
export function frameImage(frames: FramesCommand, index: number): Uint8Array {
  return frames.images.subarray(index * PAGE_SIZE_BYTES, (index + 1) * PAGE_SIZE_BYTES);
}

/** Whether the data of a command entry is one of several entries of a transaction. */
export function isPartOfTransaction(bytes: Uint8Array): boolean {
  return bytes[0] === FORMAT && bytes[1] === TYPE_FRAMES && bytes[2] === PART;
}

/** Whether this version of Quorate knows the format and type of the command in a log entry. */
export function isKnownCommand([format = 0, type = 0]: Uint8Array): boolean {
  return format === FORMAT && type >= TYPE_OPEN && type <= TYPE_CHECKPOINT;
}

/** Throws DecodeError for the data of a command entry that only a newer release can read. */
export function requireKnownCommand(data: Uint8Array): void {
  if (isKnownCommand(data)) return;
  const [format, type] = data;
  const what = format === FORMAT ? `type ${type}` : `format ${format}`;
  throw new DecodeError(
    `a log entry has the unknown command ${what}: a newer release of Quorate wrote it`,
  );
}

/** Decodes the data of a command entry without copying pages. Throws DecodeError on anything unknown. */
export function decodeCommand(bytes: Uint8Array): Command {
  requireKnownCommand(bytes);
  if (bytes.length < HEADER_BYTES)
    throw new DecodeError(`a log entry of ${bytes.length} bytes is too short to be a command`);
  if (bytes[1] !== TYPE_FRAMES) return { kind: 'historic' };
  const isPart = bytes[2] === PART;
  const reader = new ByteReader(bytes, HEADER_BYTES);
  const database = readDatabaseName(reader);
  const before = isPart ? reader.u32() : 0;
  reader.skip(isPart ? 8 : 12);
  const isLast = reader.u8() !== 0;
  if (isPart ? isLast && before === 0 : !isLast) {
    throw new DecodeError(
      'a log entry has the pages of an uncommitted transaction, which is not supported',
    );
  }
  // Skip the padding after the commit flag without checking it, because C dqlite 1.11 leaves garbage there.
  reader.skip(3);
  const count = reader.u32();
  const pageBytes = reader.u16();
  reader.skip(2);
  if (pageBytes !== PAGE_SIZE_BYTES)
    throw new DecodeError(`a log entry has the unsupported page size ${pageBytes}`);
  if (count === 0 || reader.remaining !== count * (8 + PAGE_SIZE_BYTES)) {
    throw new DecodeError(
      `a log entry claims ${count} pages, which does not match its ${reader.remaining} bytes of page data`,
    );
  }
  const pageNumbers = new Uint32Array(count);
  for (let i = 0; i < count; i++) {
    const page = reader.safe();
    if (page === 0 || page > PAGE_NUMBER_MAX)
      throw new DecodeError(`a log entry has the invalid page number ${page}`);
    pageNumbers[i] = page;
  }
  const images = reader.take(count * PAGE_SIZE_BYTES);
  return { kind: 'frames', database, pageNumbers, images, before, isLast };
}

/** Reads a database name. Unlike C dqlite, refuses invalid UTF-8, since two such names could decode to one string. */
export function readDatabaseName(reader: ByteReader): string {
  const start = reader.offset;
  const end = reader.bytes.indexOf(0, start);
  const name = reader.text();
  const bytes = end - start;
  if (bytes === 0 || bytes > DATABASE_NAME_BYTES_MAX) {
    throw new DecodeError(`a database name has the invalid length of ${bytes} bytes`);
  }
  if (
    name.includes('\ufffd') &&
    Buffer.compare(utf8(name), reader.bytes.subarray(start, end)) !== 0
  ) {
    throw new DecodeError('a database name is not valid UTF-8');
  }
  return name;
}
