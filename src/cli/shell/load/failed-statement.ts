import { QuorateError } from '../../../common/base/index.ts';
import { classify, type FoundStatement, insertValues } from '../../../common/sql/index.ts';
import { explainRefusal, isRefusedValue, type Write } from '../../loading/refused-write.ts';
import type { ShellSession } from '../shell-session.ts';

/** An error, and its position in a script, such as `line 12, column 5`. */
export interface Located {
  readonly error: unknown;
  readonly position: string;
}

/** Finds where a statement has gone wrong, since one statement can span thousands of lines. */
export async function locate(
  session: ShellSession,
  statement: FoundStatement,
  error: unknown,
): Promise<Located> {
  const { sql, line } = statement;
  const unknown = { error, position: `line ${line}` };
  if (!(error instanceof QuorateError)) return unknown;
  if (error.offset !== undefined) {
    const before = Buffer.from(sql).subarray(0, error.offset).toString();
    return { error, position: positionAfter(statement, before) };
  }
  const write = writeOf(sql);
  if (write === undefined || !isRefusedValue(error)) return unknown;
  const { row, message } = await explainRefusal(await session.connection(), write, error);
  const explained = new QuorateError(error.code, message, { outcome: error.outcome, cause: error });
  if (row === undefined || write.rows.length === 1) return { ...unknown, error: explained };
  let end = write.head.length;
  for (const text of write.rows.slice(0, row)) end = sql.indexOf(text, end) + text.length;
  const before = sql.slice(0, sql.indexOf(write.rows[row], end));
  return { error: explained, position: positionAfter(statement, before) };
}

function writeOf(sql: string): Write | undefined {
  const { isDml, target } = classify(sql);
  if (!isDml || target === undefined) return undefined;
  const { head = sql, rows = [] } = insertValues(sql) ?? {};
  return { table: target.name, head, rows };
}

/** Returns the position in the script that follows `before`, the first part of a statement. */
function positionAfter({ line, column }: FoundStatement, before: string): string {
  const lines = before.split('\n');
  const start = lines.length === 1 ? column : 1;
  return `line ${line + lines.length - 1}, column ${start + (lines.at(-1)?.length ?? 0)}`;
}
