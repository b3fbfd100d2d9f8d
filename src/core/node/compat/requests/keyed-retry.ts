import { classify } from '../../../../common/sql/index.ts';
import type { NodeRequest } from '../../contract.ts';

/* Serves old programs: up to 0.7.0, a client repeats a write with an idempotency key in a transaction after any error. */

const STORES_KEY = 'insert into __quorate_key ';

/** Whether `later` may begin the transaction in which such a client repeats `failed`. */
export function isKeyedRetry({ work, database }: NodeRequest, later: NodeRequest): boolean {
  if (work.action !== 'batch' || later.work.action !== 'statement') return false;
  const hasKey = work.statements.runs.at(-1)?.sql.startsWith(STORES_KEY) === true;
  return hasKey && later.database === database && classify(later.work.sql).kind === 'begin';
}
