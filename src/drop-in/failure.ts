import { PartialScriptError } from '../client/index.ts';
import { messageOf, QuorateError, type QuorateErrorOptions } from '../common/base/index.ts';

/** A QuorateError as plain data, since cloning an error drops its properties. */
export interface Failure extends QuorateErrorOptions {
  readonly code: QuorateError['code'];
  readonly message: string;
  /** True if this is the error of a statement in a script that has left changes before it. */
  readonly isPartial?: boolean;
}

export function failureOf(error: unknown): Failure {
  if (!(error instanceof QuorateError)) {
    return { code: 'INTERNAL', message: messageOf(error), outcome: 'unknown' };
  }
  if (error instanceof PartialScriptError) return { ...failureOf(error.cause), isPartial: true };
  const { code, message, retryable, outcome, extendedCode, rawCode } = error;
  return { code, message, retryable, outcome, extendedCode, rawCode };
}

export function errorOf(failure: Failure): QuorateError {
  const error = new QuorateError(failure.code, failure.message, failure);
  return failure.isPartial === true ? new PartialScriptError(error) : error;
}

/** Returns the failure of a transaction whose pages are gone. Like one that has lost its leader, it may be run again. */
export function lostPages(reason: string): Failure {
  const message = `the transaction was rolled back: ${reason}`;
  return { code: 'TX_ABORTED', message, outcome: 'rolled-back', retryable: true };
}
