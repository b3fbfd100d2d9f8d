import { bareText } from '../sql/index.ts';
import { digestOf } from './manifest.ts';

export interface BackfillText {
  readonly table: string;
  readonly key: string;
  /** The statement that is run for each range of keys. */
  readonly step: string;
  readonly verify?: string | undefined;
}

/**
 * Returns the checksum of an SQL migration: 64 hexadecimal digits. Line ends do not count, since checkouts change them.
 */
export function sqlChecksum(sql: string): string {
  return digestOf(sql.replaceAll('\r\n', '\n'));
}

/** Returns the checksum of a backfill: 64 hexadecimal digits. The number of rows in a batch does not count. */
export function backfillChecksum({ table, key, step, verify = '' }: BackfillText): string {
  return digestOf(JSON.stringify([table, key, step, verify]));
}

/** Like `sqlChecksum`, but ignores comments and white space. */
export function bareSqlChecksum(sql: string): string {
  return digestOf(bareText(sql));
}

/** Does for a backfill what `bareSqlChecksum` does for SQL. */
export function bareBackfillChecksum({ table, key, step, verify = '' }: BackfillText): string {
  return digestOf(JSON.stringify([table, key, bareText(step), bareText(verify)]));
}

/** White space that editors add or remove at the end of a text. */
const ENDS = ['', '\n', '\n\n', '\n\n\n', ' ', '  ', ' \n', '  \n', '\n ', '\n  ', '\n    '];

/** Whether a text fits after a change of the white space at its end. */
export function fitsWithOtherEnd(text: string, fits: (text: string) => boolean): boolean {
  const trimmed = text.trimEnd();
  return ENDS.some((end) => fits(trimmed + end));
}
