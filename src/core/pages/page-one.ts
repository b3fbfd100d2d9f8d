import { LIMITS, PAGE_SIZE_BYTES, QuorateError, SQLITE_MAGIC } from '../../common/base/index.ts';
import type { PageUpdate, WritableSource } from './contract.ts';

/** The page at offset 2^30. SQLite never uses it, so it is never sent and reads as zeroes (M10). */
export const LOCK_BYTE_PAGE = 2 ** 30 / PAGE_SIZE_BYTES + 1;

/** Returns a big-endian 32-bit number from the database header. */
function header(image: Uint8Array, at: number): number {
  return ((image[at] << 24) | (image[at + 1] << 16) | (image[at + 2] << 8) | image[at + 3]) >>> 0;
}

/** Returns the size of the database in pages, from page 1 (offset 28); 0 = deleted (fsm.md §9). */
export function headerPages(pageOne: Uint8Array): number {
  return header(pageOne, 28);
}

/** Sets the size of the database in page 1. */
export function setHeaderPages(pageOne: Uint8Array, pages: number): void {
  new DataView(pageOne.buffer, pageOne.byteOffset).setUint32(28, pages);
}

/** Returns the first trunk page of the free list from page 1 (offset 32); 0 = the list is empty. */
export function headerFirstTrunk(pageOne: Uint8Array): number {
  return header(pageOne, 32);
}

/** Returns the length of the free list from page 1 (offset 36). */
export function headerFreePages(pageOne: Uint8Array): number {
  return header(pageOne, 36);
}

/**
 * The mark of the statistics is kept in the header's "suggested cache size", which SQLite preserves and need not honour.
 * It cycles through sizes of 2 to 6 MiB, so that a backup is an ordinary file for any program that does honour it.
 */
const STATISTICS_MARK = { at: 48, first: 500, count: 1_000 };

/** Returns `Version.schema` from page 1: the schema cookie (offset 40), and above its 32 bits the mark of the statistics. */
export function headerSchema(pageOne: Uint8Array): number {
  return header(pageOne, 40) + (header(pageOne, STATISTICS_MARK.at) & 0xffff) * 2 ** 32;
}

/** Returns the part of a `Version.schema` that changes with the definitions, and not with automatic statistics. */
export function schemaCookie(schema: number): number {
  return schema >>> 0;
}

/** Sets the schema cookie in page 1, modulo 2^32. */
export function setHeaderSchema(pageOne: Uint8Array, schema: number): void {
  new DataView(pageOne.buffer, pageOne.byteOffset).setUint32(40, schema);
}

/** Gives page 1 the next mark of the statistics, and the cookie of `schema`, which creating their table has raised (M41). */
export function markNewStatistics(pageOne: Uint8Array, schema: number): void {
  const { at, first, count } = STATISTICS_MARK;
  const next = first + ((header(pageOne, at) + 1 + count - first) % count);
  new DataView(pageOne.buffer, pageOne.byteOffset).setUint32(at, next);
  setHeaderSchema(pageOne, schema);
}

/** Returns the text encoding from page 1 (offset 56): 1 = UTF-8; 2, 3 = UTF-16, which this SQLite cannot open. */
export function headerTextEncoding(pageOne: Uint8Array): number {
  return header(pageOne, 56);
}

/** Page 1 must fit the size and format of a database with `pages` pages (M10, P4). Returns the problem, if any. */
export function pageOneProblem(image: Uint8Array, pages: number): string | undefined {
  for (let i = 0; i < SQLITE_MAGIC.length; i++) {
    if (image[i] !== SQLITE_MAGIC.charCodeAt(i)) return 'the SQLite header is missing';
  }
  if (image[16] !== PAGE_SIZE_BYTES >> 8 || image[17] !== 0) {
    return `the page size is ${(image[16] << 8) | image[17]}, not ${PAGE_SIZE_BYTES}`;
  }
  if (image[18] !== 2 || image[19] !== 2)
    return `the file format version is ${image[18]}/${image[19]}, not 2/2 (WAL mode)`;
  if (headerPages(image) !== pages) {
    return `the header says ${headerPages(image)} pages, but the database has ${pages}`;
  }
  if (header(image, 24) !== header(image, 92))
    return 'the change counters in the header (bytes 24–27 and 92–95) differ';
  return undefined;
}

/**
 * Checks the size and page 1 that a transaction would commit, since SQL must not leave invalid pages (M10, M17). Returns
 * the problem, if any. Pass `final` = false if SQLite may still truncate the database.
 */
export function writeProblem(
  { writeSet, memory, head }: WritableSource,
  final: boolean,
): string | undefined {
  const { pages } = writeSet;
  const written = writeSet.find(1);
  // Page 1 is unchanged, and was checked earlier.
  if (written === 0 && pages === head.pages && pages > 0) return undefined;
  if (pages > LIMITS.databasePages) return 'the database is too large';
  const image = written === 0 ? memory.pageIn(head.root, 1) : memory.page(written);
  if (image === undefined) return 'there is no page 1';
  return pageOneProblem(image, final ? pages : Math.max(1, Math.min(pages, headerPages(image))));
}

/**
 * Returns a database's size in pages after a replicated command (fsm.md §4.1). The last copy of page 1 in the command
 * states the size, where 0 means deleted (one page remains). If the command has no page 1, the size stays `before`.
 */
export function sizeAfterUpdate(
  update: PageUpdate,
  before: number,
): { readonly pages: number; readonly deleted: boolean } {
  for (let i = update.pageNumbers.length - 1; i >= 0; i--) {
    if (update.pageNumbers[i] !== 1) continue;
    const pages = headerPages(update.images.subarray(i * PAGE_SIZE_BYTES));
    return { pages: Math.max(1, pages), deleted: pages === 0 };
  }
  return { pages: before, deleted: false };
}

/** Throws if a replicated page 1 is invalid for a database of `pages` pages. Deletions are exempt (M10, fsm.md §9). */
function checkPageOne(images: Uint8Array, offset: number, pages: number): void {
  const image = images.subarray(offset, offset + PAGE_SIZE_BYTES);
  const problem = headerPages(image) === 0 ? undefined : pageOneProblem(image, pages);
  if (problem !== undefined)
    throw new QuorateError(
      'MALFORMED',
      `a log entry contains an invalid database header: ${problem}`,
    );
}

/** Throws unless a command has one image for each page. */
export function checkImages({ pageNumbers, images }: PageUpdate): void {
  if (images.length === pageNumbers.length * PAGE_SIZE_BYTES) return;
  throw new QuorateError(
    'MALFORMED',
    `a log entry lists ${pageNumbers.length} pages, but has ${images.length} bytes of page data`,
  );
}

export function tooLarge(): QuorateError {
  return new QuorateError(
    'DATABASE_TOO_LARGE',
    `the database is too large: the maximum is ${LIMITS.databasePages} pages of ${PAGE_SIZE_BYTES} bytes`,
    { rawCode: 13 },
  );
}

/** Throws DATABASE_TOO_LARGE or MALFORMED unless the update can end a transaction that leaves `pages` pages. */
export function checkUpdate(update: PageUpdate, pages: number): void {
  checkImages(update);
  if (pages > LIMITS.databasePages) throw tooLarge();
  let pageOne = -1;
  for (let i = 0; i < update.pageNumbers.length; i++) {
    const number = update.pageNumbers[i];
    if (!(number >= 1))
      throw new QuorateError('MALFORMED', `a log entry contains the invalid page number ${number}`);
    if (number === 1) pageOne = i;
  }
  if (pageOne >= 0) checkPageOne(update.images, pageOne * PAGE_SIZE_BYTES, pages);
}
