import { statementErrorOf } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import { HttpError, stoppingError } from '../http-error.ts';

export interface Failure {
  readonly message: string;
  readonly code: string;
}

const OUTCOMES = {
  committed: 'the write was committed',
  'rolled-back': 'no changes were committed',
  unknown: 'the write may or may not have been committed: check before you retry it',
} as const;

/** Messages for libSQL clients, by error code. The usual messages suggest Quorate APIs that these clients lack. */
const TEXTS: Readonly<Record<string, (message: string) => string>> = {
  SESSION_STATE: () =>
    'the statement sets or reads connection state, which is not kept between separate calls. Send it together with the statements that belong to it, either in one call (executeMultiple() or migrate() in the JavaScript client) or in a transaction. If the statement comes from a tool that pushes a schema one statement at a time, use the migrations of that tool instead',
  DROP_CASCADES: (message) =>
    `${message}. With a libSQL client, one call or stream is such a connection: send the PRAGMA first in it`,
};

/**
 * Converts an error for the client. The protocol has no field for the outcome of a write, so the message includes it.
 * The exception is a statement that SQLite refused: its message stays exactly SQLite's, because programs match on it.
 */
export function failureOf(error: unknown): Failure {
  if (error instanceof HttpError) return { message: error.message, code: error.code };
  if (!(error instanceof QuorateError)) return { message: 'internal error', code: 'INTERNAL' };
  if (error.code === 'CLOSED') return failureOf(stoppingError(error));
  const { code, outcome } = error;
  const message = TEXTS[code]?.(error.message) ?? error.message;
  const ofStatement = statementErrorOf(error).outcome ?? 'rolled-back';
  if (outcome === undefined || (code.startsWith('SQLITE_') && ofStatement === 'rolled-back')) {
    return { message, code };
  }
  return { message: `${message} (${OUTCOMES[outcome]})`, code };
}
