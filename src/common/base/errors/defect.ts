import { isError } from '../value-kinds.ts';
import { messageOf } from './caught.ts';
import type { DefectThread } from './defect-threads.ts';
import { QuorateError } from './error.ts';
import { failure, type RequestFailure } from './request-failure.ts';
import { SQLITE } from './result-codes.ts';

/** An exception after which a thread has replaced its instance of SQLite. */
export interface Defect {
  readonly thread: DefectThread;
  readonly database: string | undefined;
  readonly reason: string;
  readonly stack: string | undefined;
  /** True for a stack overflow, which the statement is to blame for. */
  readonly isTooDeep: boolean;
}

const TOO_DEEP = failure(
  'STATEMENT_TOO_DEEP',
  'the statement is nested too deeply for SQLite, with the views, triggers and generated columns that it uses: shorten ' +
    'the chain of common table expressions or views, or store an intermediate result in a table',
  { rawCode: SQLITE.ERROR },
);

/** It does not quote the exception, which may name the data of other clients. */
const INTERNAL = failure(
  'INTERNAL',
  'internal error: the statement has met a defect in Quorate, and would probably meet it again. Please report it, with ' +
    'the log of the node that ran it',
);

/** Why work is lost that had done nothing wrong. */
export const DISPLACED =
  'another statement has failed in a way that made the node replace its instance of SQLite; try again';

/** Marks the error of a migration at which the SQL thread has died. Clients take MIGRATION_FAILED for a proof of a rollback. */
export const MIGRATION_STOPPED_NODE = {
  code: 'MIGRATION_STUCK',
  rawCode: SQLITE.INTERNAL,
} as const;

/** Whether the migration that has failed with `error` would probably stop the next leader too. */
export function hasStoppedNode(error: unknown): error is QuorateError {
  const { code, rawCode } = MIGRATION_STOPPED_NODE;
  return error instanceof QuorateError && error.code === code && error.rawCode === rawCode;
}

/** V8 and JavaScriptCore both use these words, and so does the engine for SQLite's own stack. */
export function isStackOverflow(error: unknown): boolean {
  return isError(error) && error.name === 'RangeError' && error.message.includes('call stack');
}

/** Returns the failure of a statement that has ended with an unexpected exception. No client retries it (M40). */
export function failureOfDefect(error: unknown): RequestFailure {
  return isStackOverflow(error) ? TOO_DEEP : INTERNAL;
}

/** Like `failureOfDefect`, for a caller on the same thread. */
export function errorOfDefect(cause: unknown): QuorateError {
  const reason = failureOfDefect(cause);
  return new QuorateError(reason.code, reason.message, { ...reason, cause });
}

/** Describes an unexpected exception for the node's log. */
export function defectOf(error: unknown, thread: DefectThread, database?: string): Defect {
  const stack = isError(error) ? error.stack : undefined;
  return { thread, database, reason: messageOf(error), stack, isTooDeep: isStackOverflow(error) };
}
