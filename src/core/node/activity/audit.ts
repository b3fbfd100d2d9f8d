import { ByteReader, type Logger, TOKENS_DATABASE } from '../../../common/base/index.ts';
import { firstKeyword } from '../../../common/sql/index.ts';
import { readParameters } from '../../../common/wire/index.ts';
import type { NodeRequest } from '../contract.ts';
import type { Trail } from './trail.ts';

/** An administrative act, as the log shows it. */
export interface Act {
  readonly message: string;
  readonly token?: string;
}

export const DELETION: Act = { message: 'deleted a database' };
const RESTORE: Act = { message: 'restored or copied into a database' };
const TOKENS_CHANGED: Act = { message: 'changed the tokens' };
const TOKEN_MESSAGES: Readonly<Record<string, string | undefined>> = {
  INSERT: 'created a token',
  DELETE: 'revoked a token',
};
const NAME_LENGTH_MAX = 200;

/** Returns the administrative act that a request is if it commits. Only the SQL thread can tell a deletion. */
export function actOf({ database, work }: NodeRequest): Act | undefined {
  if (work.action === 'restore') return work.step.step === 'commit' ? RESTORE : undefined;
  return database === TOKENS_DATABASE ? tokenAct(work) : undefined;
}

/**
 * Clients of all releases send only SQL, so the act is read from it: a batch that creates the table, and then adds or
 * removes the token that its first parameter names. A field that named the act could differ from what the batch does.
 */
function tokenAct(work: NodeRequest['work']): Act {
  if (work.action !== 'batch' || work.statements.runs.length !== 2) return TOKENS_CHANGED;
  const { runs, parameters } = work.statements;
  const reader = new ByteReader(parameters);
  readParameters(reader);
  const [name] = readParameters(reader).values;
  const message = TOKEN_MESSAGES[firstKeyword(runs[1].sql)];
  if (message === undefined || typeof name !== 'string') return TOKENS_CHANGED;
  return { message, token: name.slice(0, NAME_LENGTH_MAX) };
}

/** Logs an act even if its commit is not confirmed, so that a caller cannot avoid the record by hanging up. */
export function logAct(
  logger: Logger,
  { message, token }: Act,
  { database, caller }: Trail,
  isCommitted: boolean,
): void {
  logger('info', isCommitted ? message : `may have ${message}`, {
    database,
    token,
    caller: caller.name,
  });
}
