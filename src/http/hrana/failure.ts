import { QuorateError } from '../../common/base/index.ts';
import { HttpError, stoppingError } from '../http-error.ts';

export interface Failure {
  readonly message: string;
  readonly code: string;
}

const OUTCOMES = {
  committed: 'the write is in effect',
  'rolled-back': 'nothing of it is in effect',
  unknown: 'the write may or may not be in effect: look before you repeat it',
} as const;

/** Messages for libSQL clients, by error code. The usual messages suggest Quorate APIs that these clients lack. */
const TEXTS: Readonly<Record<string, (message: string) => string>> = {
  SESSION_STATE: () =>
    'the statement only changes its connection, or asks what an earlier one has changed, and its stream ends with it: send it in one call with what belongs to it, as with executeMultiple() or migrate() of the client for JavaScript, or in a transaction. A tool that pushes a schema by single calls has migrations for that',
  DROP_CASCADES: (message) =>
    `${/\bwith .* refer to it/s.exec(message)?.[0] ?? message}: to keep them as they are, send PRAGMA foreign_keys = OFF before, in the same call or stream and outside of a transaction; if the loss is meant, delete the rows of the table first`,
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
  if (outcome === undefined || (code.startsWith('SQLITE_') && outcome === 'rolled-back')) {
    return { message, code };
  }
  return { message: `${message} (${OUTCOMES[outcome]})`, code };
}
