import { QuorateError } from '../../common/base/index.ts';
import { failureOf } from '../hrana/hrana-failure.ts';
import type { HttpContext } from '../http-context.ts';
import type { JsonRequest } from '../json-request.ts';

/** Message for a BEGIN without COMMIT. A later request cannot continue the transaction, so it is rolled back. */
export const LEFT_OPEN =
  'the transaction was rolled back, because the SQL left it open: end it with COMMIT';

/** The dashboard itself offers such SQL: its list of slow statements has `?` in place of every value. */
export const HAS_PLACEHOLDER =
  'nothing was run, because a write has a placeholder such as ?, which would be NULL: replace it with a value';

/**
 * Messages for the editor, by error code. The usual ones suggest APIs that it lacks, or guess at an outcome that the
 * report states exactly.
 */
const TEXTS: Readonly<Record<string, (error: QuorateError) => string>> = {
  ABORTED: () => 'the statement was cancelled',
  TIMEOUT: ({ message, outcome }) => (outcome === 'unknown' ? 'the statement timed out' : message),
  OUTCOME_UNKNOWN: () => 'the connection to the leader was lost',
  CLOSED: (error) => failureOf(error).message,
  TRANSACTION_OPEN: () => LEFT_OPEN,
  SESSION_STATE: () =>
    'the statement sets or reads connection state, which is not kept from one run to the next: run it together with the statements that belong to it',
  DROP_CASCADES: ({ message }) =>
    `${message}. In the dashboard, one run is such a connection: put the PRAGMA first in it`,
};

export function errorText(error: unknown): string {
  if (!(error instanceof QuorateError)) return failureOf(error).message;
  return TEXTS[error.code]?.(error) ?? error.message;
}

const NOT_RUN = 'the statement was not run, because it would write data or change connection state';

/** Returns the message for a statement that would write, in a run that may only read. */
export function refusalOfWrite(
  { caller }: JsonRequest,
  { dashboard }: HttpContext,
  isLocal: boolean,
): string {
  if (caller.rights.readOnly)
    return `${NOT_RUN}, and your token is read-only: sign in with a token that can write`;
  if (dashboard !== 'write')
    return `${NOT_RUN}, and this dashboard is read-only: start the node with --http-dashboard write`;
  if (isLocal) return `${NOT_RUN}, and local data can only be read: turn off "local data"`;
  return `${NOT_RUN}: press Run to execute it`;
}
