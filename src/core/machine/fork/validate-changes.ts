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
 * next version of the database. They are checked here because the SQL thread trusts its input (M17). They must
 * also respect the size limit, since they are committed directly.
 */
export function areValidChanges(
  database: string,
  lent: LentVersion | undefined,
  changes: TransactionChanges,
): boolean {
  const commands = changes.command === undefined ? [] : [changes.command];
  return isOfLoan(lent, changes) && isNextVersion(database, lent, commands, lent.databasePages);
}

export function isOfLoan(
  lent: LentVersion | undefined,
  { loanNumber, epoch, sequence }: TransactionChanges,
): lent is LentVersion {
  return loanNumber === lent?.loanNumber && epoch === lent.epoch && sequence === lent.sequence;
}

/** Whether the commands together turn the lent version into a complete one. Page numbers must ascend through them all. */
export function isNextVersion(
  database: string,
  lent: LentVersion,
  commands: readonly Uint8Array[],
  pagesMax: number = LIMITS.databasePages,
): boolean {
  if (commands.length === 0) return true;
  try {
    const pageNumbers: number[] = [];
    let header: Uint8Array | undefined;
    for (const bytes of commands) {
      const command = outlineOf(bytes);
      if (command?.database !== database || command.before > 0 || !command.isLast) return false;
      const takesDelta = lent.takesDelta && commands.length === 1;
      if (isFormat2(bytes) && !(command.isDelta && takesDelta)) return false;
      for (const number of command.pageNumbers) pageNumbers.push(number);
      header ??= command.header;
    }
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
