import { isBytes } from '../../../common/base/index.ts';
import { needsProof } from '../../../common/paths/index.ts';
import type { RequestEnd, SqlAnswer } from '../../machine/index.ts';
import type { NodeRequest } from '../contract.ts';

/* Functions that inspect requests and answers. */

/** Whether a request ran several SQL statements, and so may have ended one transaction and begun another. */
export function ranSeveralStatements(end: RequestEnd): boolean {
  if (!('results' in end) || isBytes(end.results)) return false;
  // A failed statement adds no result, so in a failed request even one result means that two statements ran.
  return end.results.length > (end.kind === 'failed' ? 0 : 1);
}

/** Whether the answer reports a statement that may have changed something, as opposed to only queries. */
export function hasEffect({ end }: SqlAnswer): boolean {
  if (end === undefined || !('results' in end)) return false;
  const { results } = end;
  if (isBytes(results)) return true;
  return results.some(({ columns, rowsAffected }) => columns.length === 0 || rowsAffected > 0);
}

/**
 * Returns what the last answer of a request says, if that is too little to need a proof (M6): a dqlite client's
 * statement is compiled, a transaction has begun, or it has changed rows. Returns 'data' for any other answer.
 */
export function contentOf(
  { work, format }: NodeRequest,
  { end, state }: SqlAnswer,
  wasInTransaction: boolean,
): 'compiled' | 'begun' | 'changed' | 'data' {
  if (end?.kind === 'described') return format === 'dqlite' ? 'compiled' : 'data';
  if (end?.kind !== 'done' || state.transaction === 'none' || isBytes(end.results)) return 'data';
  if (work.action === 'statement' && work.borrows === true) return 'begun';
  const [result] = end.results;
  if (result === undefined) return 'data';
  if (wasInTransaction) return needsProof(result) ? 'data' : 'changed';
  return result.columns.length === 0 ? 'begun' : 'data';
}
