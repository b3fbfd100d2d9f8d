import { statementStart, tokens } from '../../common/sql/index.ts';
import type { FileNotice } from '../steps.ts';

/**
 * Returns a notice if a `--` comment is followed by CR alone and then by SQL. An editor shows that on a line of its own, but
 * for SQLite only LF ends the comment. This happens when an editor adds an LF to a file whose other lines end with CR.
 */
export function hiddenByComment(text: string): FileNotice | undefined {
  if (!text.includes('\r')) return undefined;
  for (const { kind, start, end } of tokens(text)) {
    if (kind !== 'comment' || !text.startsWith('--', start)) continue;
    const asShown = text.slice(start, end).replaceAll('\r', '\n');
    if (statementStart(asShown) === asShown.length) continue;
    return {
      code: 'T6',
      text: 'a comment ends with CR alone, so SQLite takes the SQL after it for part of the comment',
      fix: 'save the file with LF or CR LF. In a database that has applied it, run the skipped statements, and rerecord it',
    };
  }
  return undefined;
}
