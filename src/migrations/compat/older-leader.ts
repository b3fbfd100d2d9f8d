import { codeOf, QuorateError } from '../../common/base/index.ts';
import { QUOTED_STRING_ADVICE } from '../../common/sql/index.ts';

/* Serves mixed clusters: a leader that runs an earlier release does not know all requests about migrations. */

export const REPEATABLE_NEEDS_UPGRADE: QuorateError = new QuorateError(
  'MIGRATION_BLOCKED',
  'the leader runs a version of Quorate that cannot apply repeatable SQL (triggers and views): upgrade that node, ' +
    'or move leadership to an upgraded node (quorate cluster transfer)',
  { retryable: true },
);

/** Whether a request has failed because the leader is too old for it. Such a leader takes it for a malformed one. */
export function isUnknownToLeader(error: unknown): boolean {
  return codeOf(error) === 'SCHEMA_BAD_REQUEST';
}

/** For `catch`: gives undefined if the leader does not know the request, and throws any other error. */
export function ignoreOlderLeader(error: unknown): undefined {
  if (!isUnknownToLeader(error)) throw error;
}

/** A leader up to 0.7.0 reports this cause of a function's failure only in SQLite's message. */
export function readsAsUnknownQuotedName({ message }: QuorateError): boolean {
  return message.includes(QUOTED_STRING_ADVICE);
}
