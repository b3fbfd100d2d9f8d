import { bareText } from '../sql/index.ts';
import { digestOf } from './manifest.ts';

export interface BackfillText {
  readonly table: string;
  readonly key: string;
  /** SQL statement that the backfill (a data migration in batches) runs for each range of keys. */
  readonly step: string;
  readonly verify?: string | undefined;
}

/** Returns an SQL migration's checksum, 64 hexadecimal digits. CRLF counts as LF, since Git may convert line ends. */
export function sqlChecksum(sql: string): string {
  return digestOf(sql.replaceAll('\r\n', '\n'));
}

/** Returns the checksum of a backfill: 64 hexadecimal digits. The batch size is not part of the checksum. */
export function backfillChecksum({ table, key, step, verify = '' }: BackfillText): string {
  return digestOf(JSON.stringify([table, key, step, verify]));
}

/** Like `sqlChecksum`, but ignores comments and white space. */
export function bareSqlChecksum(sql: string): string {
  return digestOf(bareText(sql));
}

/** Like `backfillChecksum`, but ignores comments and white space in the backfill's SQL. */
export function bareBackfillChecksum({ table, key, step, verify = '' }: BackfillText): string {
  return digestOf(JSON.stringify([table, key, bareText(step), bareText(verify)]));
}

/** Trailing white space that editors commonly add to or remove from a file. */
const ENDS = ['', '\n', '\n\n', '\n\n\n', ' ', '  ', ' \n', '  \n', '\n ', '\n  ', '\n    '];

/** Whether `fits` accepts the text once its trailing white space is replaced by one of the common endings in `ENDS`. */
export function matchesWithOtherEnding(text: string, fits: (text: string) => boolean): boolean {
  const trimmed = text.trimEnd();
  return ENDS.some((end) => fits(trimmed + end));
}
