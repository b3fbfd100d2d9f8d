import type { DatabaseRequest } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import { firstKeyword, surelyReadOnly, TRANSACTION_CONTROL } from '../../common/sql/index.ts';

/** Error codes with which a read-only request fails if its statement writes or changes connection state. */
const REFUSALS = new Set(['SQLITE_READONLY', 'BATCH_TRANSACTION', 'SESSION_STATE']);
const MESSAGE =
  'the token only reads, and the statement would write or change its connection: use another token';

/** Calls `run`. If its statement is refused for not being read-only, throws SQLITE_READONLY with `message`. */
export async function reading<T>(run: () => Promise<T>, message = MESSAGE): Promise<T> {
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
  const keyword = firstKeyword(sql);
  const isExplained = keyword === 'EXPLAIN' && /\bpragma\b/i.test(sql);
  if (TRANSACTION_CONTROL.has(keyword) || keyword === 'WITH') return;
  if (isExplained || !surelyReadOnly(sql)) throw new QuorateError('SQLITE_READONLY', MESSAGE);
}

/** Turns any BEGIN into a plain one, so that a read-only transaction does not wait for the write lock. */
export function withoutTurn(request: DatabaseRequest): DatabaseRequest {
  const [statement] = request.statements;
  if (firstKeyword(statement.sql) !== 'BEGIN') return request;
  return { ...request, statements: [{ ...statement, sql: 'BEGIN' }] };
}
