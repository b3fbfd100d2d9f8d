import type { DatabaseRequest } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import { STATEMENT_WRITES } from '../../common/rights/index.ts';
import { classify } from '../../common/sql/index.ts';

/** Error codes with which a read-only request fails if its statement writes or changes connection state. */
const REFUSALS = new Set(['SQLITE_READONLY', 'BATCH_TRANSACTION', 'SESSION_STATE']);

/** Calls `run`. If its statement is refused for not being read-only, throws SQLITE_READONLY with `message`. */
export async function reading<T>(run: () => Promise<T>, message = STATEMENT_WRITES): Promise<T> {
  try {
    return await run();
  } catch (error) {
    if (!(error instanceof QuorateError) || !REFUSALS.has(error.code)) throw error;
    throw new QuorateError('SQLITE_READONLY', message, { cause: error, outcome: 'rolled-back' });
  }
}

/**
 * Throws SQLITE_READONLY for a statement that could undo `PRAGMA query_only`, which keeps a transaction from writing. A
 * PRAGMA takes effect as soon as it is compiled, even under EXPLAIN.
 */
export function requireReading(sql: string): void {
  const { kind, control, pragma, isRead } = classify(sql);
  const isExplainedPragma = kind === 'explain' && pragma !== undefined;
  if (control !== undefined || (isRead && !isExplainedPragma)) return;
  throw new QuorateError('SQLITE_READONLY', STATEMENT_WRITES);
}

/** Whether this is libSQL's `BEGIN TRANSACTION READONLY`. SQLite itself takes READONLY for a name, and ignores it. */
export function beginsReadOnly(sql: string): boolean {
  const { kind, control } = classify(sql);
  return kind === 'begin' && control?.name === 'readonly';
}

/** Turns any BEGIN into a plain one, so that a read-only transaction does not wait for the write lock. */
export function withoutWriteLock(request: DatabaseRequest): DatabaseRequest {
  const [statement] = request.statements;
  if (classify(statement.sql).kind !== 'begin') return request;
  return { ...request, statements: [{ ...statement, sql: 'BEGIN' }] };
}
