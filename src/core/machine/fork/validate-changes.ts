import { DecodeError, LIMITS, PAGE_SIZE_BYTES } from '../../../common/base/index.ts';
import {
  decodeCommand,
  type LentVersion,
  type TransactionChanges,
} from '../../../common/wire/index.ts';

import { LOCK_BYTE_PAGE, pageOneProblem, sizeAfterUpdate } from '../../pages/index.ts';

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
    const command = decodeCommand(bytes);
    if (command.kind !== 'frames' || command.database !== database) return false;
    const { pageNumbers, images } = command;
    const { pages, deleted } = sizeAfterUpdate(command, lent.pages);
    if (deleted || pages > pagesMax || pageNumbers.length === 0) return false;
    if (pageNumbers.some((number, i) => number <= (pageNumbers[i - 1] ?? 0) || number > pages)) {
      return false;
    }
    const added = pageNumbers.filter((number) => number > lent.pages).length;
    const spansLockBytePage = lent.pages < LOCK_BYTE_PAGE && LOCK_BYTE_PAGE <= pages;
    if (added !== Math.max(0, pages - lent.pages) - (spansLockBytePage ? 1 : 0)) return false;
    const pageOne = images.subarray(0, PAGE_SIZE_BYTES);
    return pageNumbers[0] !== 1 || pageOneProblem(pageOne, pages) === undefined;
  } catch (error) {
    if (error instanceof DecodeError) return false;
    throw error;
  }
}
