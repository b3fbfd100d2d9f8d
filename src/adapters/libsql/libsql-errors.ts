import { shareClass } from '../../common/base/index.ts';
import { QuorateError } from '../../common/base/public.ts';

/**
 * An error in the form of `@libsql/client`. `cause` is the QuorateError, which says whether a write took effect and may
 * be retried.
 */
export class LibsqlError extends Error {
  override name = 'LibsqlError';
  /** Name of SQLite's primary result code, such as SQLITE_CONSTRAINT, or a non-SQLite code such as CLIENT_CLOSED. */
  code: string;
  /** Name of SQLite's extended result code, such as SQLITE_CONSTRAINT_UNIQUE. */
  extendedCode?: string;
  /** SQLite's extended result code as a number. */
  rawCode?: number;

  constructor(message: string, code: string, cause?: QuorateError) {
    super(`${code}: ${message}`, cause === undefined ? undefined : { cause });
    this.code = code;
    if (cause?.extendedCode !== undefined) this.extendedCode = cause.extendedCode;
    if (cause?.rawCode !== undefined) this.rawCode = cause.rawCode;
  }
}
shareClass(LibsqlError, 'LibsqlError');

export class LibsqlBatchError extends LibsqlError {
  override name = 'LibsqlBatchError';
  statementIndex: number;

  constructor(message: string, statementIndex: number, code: string, cause?: QuorateError) {
    super(message, code, cause);
    this.statementIndex = statementIndex;
  }
}
shareClass(LibsqlBatchError, 'LibsqlBatchError');

/** Maps Quorate's error codes to those of `@libsql/client`. */
const CODES: Readonly<Record<string, string>> = {
  CLOSED: 'CLIENT_CLOSED',
  TX_CLOSED: 'TRANSACTION_CLOSED',
  TX_ABORTED: 'TRANSACTION_CLOSED',
  BATCH_TRANSACTION: 'TRANSACTION_CLOSED',
};

/** Converts a QuorateError to a LibsqlError. Other errors are returned as they are. */
export function toLibsqlError(error: unknown, statementIndex?: number): unknown {
  if (!(error instanceof QuorateError)) return error;
  const code = CODES[error.code] ?? error.code;
  const index = statementIndex ?? error.statementIndex;
  return index === undefined
    ? new LibsqlError(error.message, code, error)
    : new LibsqlBatchError(error.message, index, code, error);
}

/** Returns the result of a call, or throws its error as a LibsqlError. */
export async function translated<T>(call: Promise<T>, statementIndex?: number): Promise<T> {
  try {
    return await call;
  } catch (error) {
    throw toLibsqlError(error, statementIndex);
  }
}
