import { DamagedPage, DecodeError, LIMITS, QuorateError } from '../../../common/base/index.ts';
import {
  decodeTransiently,
  isFormat2,
  type LentVersion,
  outlineOf,
  type TransactionChanges,
} from '../../../common/wire/index.ts';

import {
  copyOldPage,
  headerPages,
  LOCK_BYTE_PAGE,
  type PageMemory,
  pageOneProblem,
} from '../../pages/index.ts';

/**
 * Whether the page changes that a client sent were made under the write lock lent to its session, and form a complete
 * next version of the database. They are checked here because the SQL thread trusts its input (M17). Changes that
 * `commit` directly must also respect the size limit; for the others, the SQL thread checks it at their COMMIT.
 */
export function areValidChanges(
  database: string,
  lent: LentVersion | undefined,
  { turn, epoch, sequence, command }: TransactionChanges,
  commits: boolean,
): boolean {
  if (lent === undefined || turn !== lent.turn || epoch !== lent.epoch) return false;
  if (sequence !== lent.sequence) return false;
  const pagesMax = commits ? lent.databasePages : LIMITS.databasePages;
  return command === undefined || isNextVersion(database, lent, command, pagesMax);
}

function isNextVersion(
  database: string,
  lent: LentVersion,
  bytes: Uint8Array,
  pagesMax: number,
): boolean {
  try {
    const command = outlineOf(bytes);
    if (command?.database !== database || command.before > 0 || !command.isLast) return false;
    if (isFormat2(bytes) && !(command.isDelta && lent.takesDelta)) return false;
    const { pageNumbers, header } = command;
    const pages = header === undefined ? lent.pages : headerPages(header);
    if (pages === 0 || pages > pagesMax || pageNumbers.length === 0) return false;
    if (pageNumbers.some((number, i) => number <= (pageNumbers[i - 1] ?? 0) || number > pages)) {
      return false;
    }
    const added = pageNumbers.filter((number) => number > lent.pages).length;
    const spansLockBytePage = lent.pages < LOCK_BYTE_PAGE && LOCK_BYTE_PAGE <= pages;
    if (added !== Math.max(0, pages - lent.pages) - (spansLockBytePage ? 1 : 0)) return false;
    return header === undefined || pageOneProblem(header, pages) === undefined;
  } catch (error) {
    if (error instanceof DecodeError) return false;
    throw error;
  }
}

/**
 * Whether a client's delta gives the pages that it promises, on the version that was lent (M33). Also false if this
 * thread cannot read an old page. The write lock must have been claimed, since that keeps the version readable.
 */
export function isVerifiedDelta(
  memory: PageMemory,
  { root }: LentVersion,
  delta: Uint8Array,
): boolean {
  try {
    decodeTransiently(delta, (_, number, target) => copyOldPage(memory, root, number, target));
    return true;
  } catch (error) {
    if (error instanceof QuorateError || error instanceof DamagedPage) return false;
    throw error;
  }
}
