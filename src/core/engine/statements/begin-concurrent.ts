import { fromUtf8, utf8 } from '../../../common/base/index.ts';
import { classify } from '../../../common/sql/index.ts';

/** As long as the word CONCURRENT, so that offsets in the text stay right. */
const IMMEDIATE = utf8('IMMEDIATE ');

/**
 * SQLite does not know BEGIN CONCURRENT. Where it reaches SQLite, as in a script, it begins an ordinary write
 * transaction. If the word at which SQLite has reported a syntax error is that CONCURRENT, overwrites it in SQLite's
 * copy of the text, and returns true.
 */
export function replaceConcurrent(text: Uint8Array, errorOffset: number): boolean {
  if (errorOffset <= 0) return false;
  const modeUpTo = (end: number) => classify(fromUtf8(text.subarray(0, end))).control?.mode;
  const end = errorOffset + IMMEDIATE.length;
  if (modeUpTo(end + 1) !== 'concurrent' || modeUpTo(errorOffset) !== undefined) return false;
  text.set(IMMEDIATE, errorOffset);
  return true;
}
