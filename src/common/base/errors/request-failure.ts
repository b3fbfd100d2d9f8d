import { QuorateError, type QuorateErrorOptions } from './error.ts';

/** Why a request failed: a QuorateError as plain data that can be sent between threads and nodes. */
export interface RequestFailure extends Omit<QuorateErrorOptions, 'cause'> {
  readonly code: string;
  readonly message: string;
  /** SQLite's extended result code; 0 = the error is not from SQLite. */
  readonly rawCode: number;
  readonly retryable: boolean;
  /** The statement at which a concurrent transaction has conflicted, with its literals. It stays in the node. */
  readonly conflictingSql?: string | undefined;
  /** Set if the statement has failed at an unknown name in double quotes. It stays in the node. */
  readonly isUnknownQuotedName?: true;
}

export function failure(
  code: string,
  message: string,
  details: Partial<RequestFailure> = {},
): RequestFailure {
  return { code, message, rawCode: 0, retryable: false, outcome: undefined, ...details };
}

/** Returns the failure for a QuorateError. Any other error is a defect of Quorate and is thrown again. */
export function failureOf(error: unknown): RequestFailure {
  if (!(error instanceof QuorateError)) throw error;
  const { code, message, rawCode = 0, extendedCode, offset, statementIndex } = error;
  const { retryable, outcome, leader } = error;
  return {
    code,
    message,
    rawCode,
    extendedCode,
    offset,
    statementIndex,
    retryable,
    outcome,
    leader,
    ...('conflictingSql' in error && { conflictingSql: `${error.conflictingSql}` }),
    ...('isUnknownQuotedName' in error && { isUnknownQuotedName: true }),
  };
}
