import { messageOf, QuorateError } from '../../../common/base/index.ts';
import type { ClientResponse } from '../../../common/wire/index.ts';
import type { RequestFailure } from '../../node/index.ts';

type Failure = Extract<ClientResponse, { readonly type: 'failure' }>;

/** The error codes of dqlite's protocol that this server produces itself (client-protocol.md §10). */
export const FAILURE = {
  emptyStatement: 0,
  error: 1,
  abort: 4,
  busy: 5,
  ioError: 10,
  notFound: 12,
  full: 13,
  cannotOpen: 14,
  protocol: 15,
  notAuthorized: 23,
  databaseNotFound: 1002,
  parse: 1005,
  notLeader: 10250,
  leadershipLost: 10506,
} as const;

/** Returns a Failure response with C dqlite's code and text. */
export function failure(code: number, message: string): Failure {
  return { type: 'failure', code, message };
}

export const NOT_LEADER = failure(FAILURE.notLeader, 'not leader');
export const NO_DATABASE = failure(FAILURE.notFound, 'no database opened');
export const BAD_PARAMETERS = failure(FAILURE.error, 'bind parameters');
export const EXEC_FAILED = failure(FAILURE.ioError, 'leader exec failed');
export const STATEMENT_TAIL = failure(FAILURE.error, 'nonempty statement tail');
export const NO_STATEMENT = failure(FAILURE.notFound, 'no statement with the given id');

/**
 * Maps Quorate's error codes to those of dqlite's protocol (S3). A write with an unknown outcome never maps to "not
 * leader" (10250) or "leadership lost" (10506), since dqlite clients retry those and could apply the write twice.
 */
const DQLITE_CODES: Readonly<Record<string, number>> = {
  EMPTY_STATEMENT: FAILURE.emptyStatement,
  NOT_LEADER: FAILURE.notLeader,
  LEADERSHIP_LOST: FAILURE.notLeader,
  OUTCOME_UNKNOWN: FAILURE.ioError,
  NODE_STOPPED: FAILURE.ioError,
  INTERNAL: FAILURE.ioError,
  TX_ABORTED: FAILURE.abort,
  TIMEOUT: FAILURE.busy,
  OVERLOADED: FAILURE.busy,
  TOO_STALE: FAILURE.busy,
  SESSION_AHEAD: FAILURE.busy,
  WRITE_QUEUE_TIMEOUT: FAILURE.busy,
  DISK_FULL: FAILURE.full,
  TX_TOO_LARGE: FAILURE.full,
};

const SCHEMA_ERRORS = /^(SCHEMA_|DDL_REFUSED|RESERVED_TABLE)/;

/** Converts a statement's error to a dqlite Failure, using C dqlite's text if any (client-protocol.md §10.4). */
export function executionFailure({ code, rawCode, message }: RequestFailure): Failure {
  if (code === 'STATEMENT_TAIL') return STATEMENT_TAIL;
  const plain = rawCode || (DQLITE_CODES[code] ?? FAILURE.error);
  switch (plain) {
    case FAILURE.notLeader:
      return NOT_LEADER;
    case FAILURE.leadershipLost:
      return failure(plain, 'leadership lost');
    // Plain clients get C dqlite's texts. Only Quorate's own clients get the detailed reasons.
    case FAILURE.notAuthorized:
      return failure(plain, 'not authorized');
    case FAILURE.busy:
      return failure(plain, 'database is locked');
    case FAILURE.error:
      // dqlite has no error codes for migration and schema errors, so put Quorate's code at the start of the message.
      return failure(plain, SCHEMA_ERRORS.test(code) ? `${code}: ${message}` : message);
    default:
      return failure(plain, message);
  }
}

export const BAD_SERVER_ID = failure(FAILURE.error, 'server ID is not valid');

/** Codes for refused membership requests. All other refusals get FAILURE.error. */
const ADMIN: Readonly<Record<string, number>> = {
  NOT_LEADER: FAILURE.notLeader,
  LEADERSHIP_LOST: FAILURE.leadershipLost,
  CHANGE_IN_PROGRESS: FAILURE.busy,
};

/**
 * Returns what a plain client gets for a refused membership request (client-protocol.md §10.3). The node's errors
 * already have C dqlite's texts.
 */
export function adminFailure(error: unknown): Failure {
  const code = error instanceof QuorateError ? ADMIN[error.code] : undefined;
  return failure(code ?? FAILURE.error, messageOf(error));
}
