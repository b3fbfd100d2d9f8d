import { classify } from '../../../../common/sql/index.ts';
import type { NodeRequest } from '../../contract.ts';

/* Serves old programs: up to 0.7.0, a client has two ways to run a statement again although its error was final. */

const STORES_KEY = 'insert into __quorate_key ';
const SAVEPOINT_ENDS = ['rollback to quorate_', 'release quorate_'];

/** Whether `later` may begin the transaction in which the client repeats a write with an idempotency key, after any error. */
export function isKeyedRetry({ work, database }: NodeRequest, later: NodeRequest): boolean {
  if (work.action !== 'batch' || later.work.action !== 'statement') return false;
  const hasKey = work.statements.runs.at(-1)?.sql.startsWith(STORES_KEY) === true;
  return hasKey && later.database === database && classify(later.work.sql).kind === 'begin';
}

/**
 * Whether the client ends a savepoint of its own, which never commits. If that failed, the client would take the whole
 * transaction for one that may be retried.
 */
export function endsClientSavepoint({ work, inTransaction }: NodeRequest): boolean {
  if (work.action !== 'statement' || !inTransaction) return false;
  return SAVEPOINT_ENDS.some((start) => work.sql.startsWith(start));
}
