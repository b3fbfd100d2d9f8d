import {
  assert,
  ByteReader,
  ByteWriter,
  DecodeError,
  PAGE_SIZE_BYTES,
  pad8,
  utf8,
} from '../../base/index.ts';
import {
  applyDeltaBody,
  type CopyPage,
  DATABASE_HEADER_BYTES,
  DeltaMismatch,
  encodeDeltaBody,
  PAGE_NUMBER_MAX,
  readDeltaBody,
} from './delta.ts';

/** Header size of a command in the Raft log: one byte each for format, type and a partial-transaction flag. */
const HEADER_BYTES = 8;
const FORMAT = 1;
const TYPE_OPEN = 1;
const TYPE_FRAMES = 2;
/** The highest command type of format 1. Type 3 (UNDO) has no constant, because no code refers to it. */
const TYPE_CHECKPOINT = 4;
/** Log format 2 (log-format-2.md) has FRAMES and two types of its own. The rest of its header is the commit time. */
const FORMAT_2 = 2;
const TYPE_PART = 5;
const TYPE_DELTA = 6;
const TIME_AT = 2;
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
  /** The page images in the order of `pageNumbers`, 4096 bytes each. Whole pages are a view of the entry's data. */
  readonly images: Uint8Array;
}

/** A decoded command from the Raft log. 'historic' = OPEN, UNDO or CHECKPOINT from old dqlite, which is ignored. */
export type Command = FramesCommand | { readonly kind: 'historic' };

/** What a command says about its changes even to a reader that does not have the old pages. */
export interface CommandOutline extends Omit<FramesCommand, 'kind' | 'images'> {
  /** Whether `decodeCommand` needs the old contents of `pageNumbers`. */
  readonly isDelta: boolean;
  /** The new database header, that is, the first 100 bytes of page 1; undefined if that page does not change. */
  readonly header: Uint8Array | undefined;
}

/** Copies a page as it was just before the command. For a page that did not exist, it leaves the zeroes in `target`. */
export type CopyOldPage = (database: string, pageNumber: number, target: Uint8Array) => void;

function encodeName(database: string): Uint8Array {
  const writer = ByteWriter.pooled();
  writer.utf8(database);
  const name = writer.finish();
  assert(
    name.length > 0 && name.length <= DATABASE_NAME_BYTES_MAX,
    'the database name is empty or too long',
  );
  assert(!name.includes(0), 'the database name contains NUL');
  return name;
}

/**
 * Encodes a whole transaction as a DELTA command, still without its commit time. `pageNumbers` must ascend. Returns
 * undefined if whole pages are the better encoding.
 */
export function encodeDelta(
  database: string,
  pageNumbers: ArrayLike<number>,
  copyOld: CopyPage,
  copyNew: CopyPage,
): Uint8Array<ArrayBuffer> | undefined {
  const name = encodeName(database);
  const bytes = encodeDeltaBody(
    HEADER_BYTES + pad8(name.length + 1),
    pageNumbers,
    copyOld,
    copyNew,
  );
  if (bytes === undefined) return undefined;
  bytes[0] = FORMAT_2;
  bytes[1] = TYPE_DELTA;
  bytes.set(name, HEADER_BYTES);
  return bytes;
}

/** Encodes a transaction's pages as a FRAMES command. `copyPage` writes each page in place, saving a copy (W5). */
export function encodeFrames(
  database: string,
  pageNumbers: ArrayLike<number>,
  copyPage: CopyPage,
  part: FramesPart = WHOLE,
): Uint8Array<ArrayBuffer> {
  const name = encodeName(database);
  const count = pageNumbers.length;
  assert(count > 0, 'a FRAMES command must have at least one page');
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
  if (isFormat2(bytes)) return bytes[1] === TYPE_PART;
  return bytes[0] === FORMAT && bytes[1] === TYPE_FRAMES && bytes[2] === PART;
}

export function isFormat2(bytes: Uint8Array): boolean {
  return bytes[0] === FORMAT_2;
}

export function isDelta(bytes: Uint8Array): boolean {
  return isFormat2(bytes) && bytes[1] === TYPE_DELTA;
}

/** Records the commit time, in ms since 1970, in a command that changes data. The command is then in log format 2. */
export function stampCommitTime(bytes: Uint8Array, timeMs: number): void {
  if (isPartOfTransaction(bytes)) bytes[1] = TYPE_PART;
  bytes[0] = FORMAT_2;
  let rest = timeMs;
  for (let at = TIME_AT; at < HEADER_BYTES; at++) {
    bytes[at] = rest & 255;
    rest = Math.floor(rest / 256);
  }
}

/** The leader's commit time of a command, in ms since 1970; undefined in log format 1. */
export function commitTimeOf(bytes: Uint8Array): number | undefined {
  if (!isFormat2(bytes) || bytes.length < HEADER_BYTES) return undefined;
  let timeMs = 0;
  for (let at = HEADER_BYTES - 1; at >= TIME_AT; at--) timeMs = timeMs * 256 + bytes[at];
  return timeMs;
}

/** About how much memory a command takes once it is applied. Never throws, and does not validate the command. */
export function expandedBytes(bytes: Uint8Array): number {
  if (!isDelta(bytes)) return bytes.length;
  // The number of pages follows the name, in one or two bytes.
  const at = pad8(bytes.indexOf(0, HEADER_BYTES) + 1);
  const high = bytes[at] > 127 ? bytes[at + 1] << 7 : 0;
  return (high | (bytes[at] & 127)) * PAGE_SIZE_BYTES;
}

/** Whether this version of Quorate knows the format and type of the command in a log entry. */
export function isKnownCommand(bytes: Uint8Array): boolean {
  const type = bytes[1];
  if (isFormat2(bytes)) return type === TYPE_FRAMES || type === TYPE_PART || type === TYPE_DELTA;
  return bytes[0] === FORMAT && type >= TYPE_OPEN && type <= TYPE_CHECKPOINT;
}

/** Throws DecodeError for the data of a command entry that only a newer release can read. */
export function requireKnownCommand(data: Uint8Array): void {
  if (isKnownCommand(data)) return;
  const [format, type] = data;
  const what = format === FORMAT || format === FORMAT_2 ? `type ${type}` : `format ${format}`;
  throw new DecodeError(
    `a log entry has the unknown command ${what}: a newer release of Quorate wrote it`,
  );
}

/** Returns what a command changes; undefined = nothing. Needs no old pages. Throws DecodeError. */
export function outlineOf(bytes: Uint8Array): CommandOutline | undefined {
  if (isDelta(bytes)) {
    const reader = readerAfterHeader(bytes);
    const database = readDatabaseName(reader);
    const { pageNumbers, header } = readDeltaBody(bytes, reader.offset);
    return { database, pageNumbers, header, before: 0, isLast: true, isDelta: true };
  }
  const command = decodeCommand(bytes);
  if (command.kind !== 'frames') return undefined;
  const { database, pageNumbers, before, isLast } = command;
  const at = pageNumbers.lastIndexOf(1);
  const header = at < 0 ? undefined : frameImage(command, at).subarray(0, DATABASE_HEADER_BYTES);
  return { database, pageNumbers, header, before, isLast, isDelta: false };
}

/**
 * Returns the pages that a command of either log format writes. Only a delta needs `copyOld`. Throws DeltaMismatch if
 * the delta was made from other pages, and DecodeError on anything unknown.
 */
export function decodeCommand(bytes: Uint8Array, copyOld?: CopyOldPage): Command {
  const command = decodeTransiently(bytes, copyOld);
  if (command.kind !== 'frames' || !isDelta(bytes)) return command;
  return { ...command, images: command.images.slice() };
}

/** `decodeCommand` without a copy: the images are valid only until this thread encodes or decodes the next delta. */
export function decodeTransiently(bytes: Uint8Array, copyOld: CopyOldPage | undefined): Command {
  requireKnownCommand(bytes);
  const reader = readerAfterHeader(bytes);
  if (isDelta(bytes)) return decodeDelta(reader, copyOld);
  const isPart = isPartOfTransaction(bytes);
  return isPart || bytes[1] === TYPE_FRAMES ? decodeFrames(reader, isPart) : { kind: 'historic' };
}

function readerAfterHeader(bytes: Uint8Array): ByteReader {
  if (bytes.length < HEADER_BYTES)
    throw new DecodeError(`a log entry of ${bytes.length} bytes is too short to be a command`);
  return new ByteReader(bytes, HEADER_BYTES);
}

function decodeDelta(reader: ByteReader, copyOld: CopyOldPage | undefined): FramesCommand {
  if (copyOld === undefined)
    throw new DecodeError('a log entry holds a delta, which cannot be read without the old pages');
  const database = readDatabaseName(reader);
  const body = readDeltaBody(reader.bytes, reader.offset);
  const images = applyDeltaBody(body, (number, target) => copyOld(database, number, target));
  if (images === undefined) throw new DeltaMismatch(database);
  const { pageNumbers } = body;
  return { kind: 'frames', database, pageNumbers, images, before: 0, isLast: true };
}

function decodeFrames(reader: ByteReader, isPart: boolean): FramesCommand {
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
