import { assert, DecodeError, PAGE_SIZE_BYTES, pad8 } from '../../base/index.ts';
import { xxhash32OfWords } from '../xxhash32.ts';
import { DeltaCursor, DeltaWindow, malformedDelta } from './delta-steps.ts';

// The body of a DELTA command (log-format-2.md): what follows the name of the database.

/** Greatest number of pages in a delta. It bounds the memory that a short log entry can ask for. */
export const DELTA_PAGES_MAX = 512;
/** A backup or dump may differ from its database in SQLite's header, so no delta depends on the old one (W8). */
export const DATABASE_HEADER_BYTES = 100;
export const PAGE_NUMBER_MAX = 2 ** 31 - 1;
/** A delta larger than this share of its pages is not worth the reading of old pages on every node. */
const SHARE_MAX = 3 / 4;
const CHECKSUM_BYTES = 4;

/** Copies a page into `target`, which is filled with zeroes and stays so if the page does not exist. */
export type CopyPage = (pageNumber: number, target: Uint8Array) => void;

/** A delta gave other pages than its writer had, so it was applied to other pages than it was made from. */
export class DeltaMismatch extends DecodeError {
  readonly database: string;

  constructor(database: string) {
    super(`a log entry does not fit the pages of the database ${database}`);
    this.database = database;
  }

  /** The inherited `instanceof` check would accept every DecodeError. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return Function.prototype[Symbol.hasInstance].call(DeltaMismatch, value);
  }
}

export interface DeltaBody {
  readonly pageNumbers: Uint32Array;
  readonly checksum: number;
  /** The new database header; undefined if page 1 does not change. */
  readonly header: Uint8Array | undefined;
  readonly steps: DeltaCursor;
}

// Working memory of this thread, which grows to fit the largest delta so far.
let window = new DeltaWindow(0);
let output = new Uint8Array(0);

function loadOldPages(pageNumbers: ArrayLike<number>, copyOld: CopyPage): void {
  const count = pageNumbers.length;
  if (window.pages.length < 2 * count)
    window = new DeltaWindow(Math.min(DELTA_PAGES_MAX, 2 * count));
  load(0, pageNumbers, copyOld);
  if (pageNumbers[0] === 1) window.bytes.fill(0, 0, DATABASE_HEADER_BYTES);
}

function load(first: number, pageNumbers: ArrayLike<number>, copy: CopyPage): void {
  const count = pageNumbers.length;
  window.bytes.fill(0, first * PAGE_SIZE_BYTES, (first + count) * PAGE_SIZE_BYTES);
  for (let i = 0; i < count; i++) copy(pageNumbers[i], window.pages[first + i]);
}

function checksumOfNewPages(half: number): number {
  return xxhash32OfWords(window.words, half >> 2, half >> 1);
}

/** Returns `offset` zero bytes and then the body of a delta; undefined if whole pages are the better encoding. */
export function encodeDeltaBody(
  offset: number,
  pageNumbers: ArrayLike<number>,
  copyOld: CopyPage,
  copyNew: CopyPage,
): Uint8Array<ArrayBuffer> | undefined {
  const count = pageNumbers.length;
  assert(count > 0, 'a delta must have at least one page');
  if (count > DELTA_PAGES_MAX) return undefined;
  const half = count * PAGE_SIZE_BYTES;
  loadOldPages(pageNumbers, copyOld);
  load(count, pageNumbers, copyNew);
  if (output.length < half) output = new Uint8Array(window.bytes.length / 2);
  const out = new DeltaCursor(output.fill(0, 0, offset), offset);
  out.write(count);
  for (let i = 0, previous = 0; i < count; previous = pageNumbers[i++]) {
    const number = pageNumbers[i];
    assert(number > previous && number <= PAGE_NUMBER_MAX, 'invalid page numbers for a delta');
    out.write(number - previous);
  }
  const checksum = checksumOfNewPages(half);
  for (let i = 0; i < CHECKSUM_BYTES; i++) output[out.at++] = checksum >>> (8 * i);
  if (pageNumbers[0] === 1) {
    const header = window.bytes.subarray(half, half + DATABASE_HEADER_BYTES);
    output.set(header, out.at);
    out.at += header.length;
    header.fill(0);
  }
  if (!window.writeSteps(half, out, offset + half * SHARE_MAX)) return undefined;
  return output.fill(0, out.at, pad8(out.at)).slice(0, pad8(out.at));
}

/** Reads what a delta says without its old pages. Throws DecodeError. */
export function readDeltaBody(bytes: Uint8Array, offset: number): DeltaBody {
  const cursor = new DeltaCursor(bytes, offset);
  const count = cursor.read();
  if (count === 0 || count > DELTA_PAGES_MAX || bytes.length % 8 !== 0) throw malformedDelta();
  const pageNumbers = new Uint32Array(count);
  for (let i = 0, previous = 0; i < count; previous = pageNumbers[i++]) {
    const gap = cursor.read();
    if (gap === 0 || gap > PAGE_NUMBER_MAX - previous) throw malformedDelta();
    pageNumbers[i] = previous + gap;
  }
  const headerBytes = pageNumbers[0] === 1 ? DATABASE_HEADER_BYTES : 0;
  if (cursor.at + CHECKSUM_BYTES + headerBytes > bytes.length) throw malformedDelta();
  let checksum = 0;
  for (let i = 0; i < CHECKSUM_BYTES; i++) checksum |= bytes[cursor.at++] << (8 * i);
  const header = headerBytes === 0 ? undefined : bytes.subarray(cursor.at, cursor.at + headerBytes);
  cursor.at += headerBytes;
  return { pageNumbers, checksum: checksum >>> 0, header, steps: cursor };
}

/**
 * Returns the new pages, which are valid until this thread handles its next delta; undefined if they do not have the
 * delta's checksum (W8). Throws DecodeError.
 */
export function applyDeltaBody(body: DeltaBody, copyOld: CopyPage): Uint8Array | undefined {
  const { pageNumbers, checksum, header, steps } = body;
  const half = pageNumbers.length * PAGE_SIZE_BYTES;
  loadOldPages(pageNumbers, copyOld);
  window.applySteps(half, steps);
  if (pad8(steps.at) !== steps.bytes.length) throw malformedDelta();
  if (header !== undefined) window.bytes.set(header, half);
  if (checksumOfNewPages(half) !== checksum) return undefined;
  return window.bytes.subarray(half, 2 * half);
}
