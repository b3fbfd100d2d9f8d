import { DQLITE, messageOf, QuorateError, SQLITE } from '../../../common/base/index.ts';
import type { ClientResponse } from '../../../common/wire/index.ts';
import { PROTOCOL_FAILURE } from '../../../common/wire/index.ts';
import type { RequestFailure } from '../../node/index.ts';

type Failure = Extract<ClientResponse, { readonly type: 'failure' }>;

/** Returns a Failure response with C dqlite's code and text. */
export function failure(code: number, message: string): Failure {
  return { type: 'failure', code, message };
}

export const NOT_LEADER = failure(DQLITE.NOT_LEADER, 'not leader');
export const NO_DATABASE = failure(SQLITE.NOTFOUND, 'no database opened');
export const BAD_PARAMETERS = failure(SQLITE.ERROR, 'bind parameters');
export const EXEC_FAILED = failure(SQLITE.IOERR, 'leader exec failed');
export const STATEMENT_TAIL = failure(SQLITE.ERROR, 'nonempty statement tail');
export const NO_STATEMENT = failure(SQLITE.NOTFOUND, 'no statement with the given id');

/**
 * Maps Quorate's error codes to those of dqlite's protocol (S3). A write with an unknown outcome never maps to "not
 * leader" (10250) or "leadership lost" (10506), since dqlite clients retry those and could apply the write twice.
 */
const DQLITE_CODES: Readonly<Record<string, number>> = {
  EMPTY_STATEMENT: PROTOCOL_FAILURE.EMPTY_STATEMENT,
  NOT_LEADER: DQLITE.NOT_LEADER,
  LEADERSHIP_LOST: DQLITE.NOT_LEADER,
  OUTCOME_UNKNOWN: SQLITE.IOERR,
  NODE_STOPPED: SQLITE.IOERR,
  INTERNAL: SQLITE.IOERR,
  TX_ABORTED: SQLITE.ABORT,
  TIMEOUT: SQLITE.BUSY,
  OVERLOADED: SQLITE.BUSY,
  TOO_STALE: SQLITE.BUSY,
  SESSION_AHEAD: SQLITE.BUSY,
  WRITE_QUEUE_TIMEOUT: SQLITE.BUSY,
  DISK_FULL: SQLITE.FULL,
  TX_TOO_LARGE: SQLITE.FULL,
};

const SCHEMA_ERRORS = /^(SCHEMA_|DDL_REFUSED|RESERVED_TABLE)/;

/** Converts a statement's error to a dqlite Failure, using C dqlite's text if any (client-protocol.md §10.4). */
export function executionFailure({ code, rawCode, message }: RequestFailure): Failure {
  if (code === 'STATEMENT_TAIL') return STATEMENT_TAIL;
  const plain = rawCode || (DQLITE_CODES[code] ?? SQLITE.ERROR);
  switch (plain) {
    case DQLITE.NOT_LEADER:
      return NOT_LEADER;
    case DQLITE.LEADERSHIP_LOST:
      return failure(plain, 'leadership lost');
    // Plain clients get C dqlite's texts. Only Quorate's own clients get the detailed reasons.
    case SQLITE.AUTH:
      return failure(plain, 'not authorized');
    case SQLITE.BUSY:
      return failure(plain, 'database is locked');
    case SQLITE.ERROR:
      // dqlite has no error codes for migration and schema errors, so put Quorate's code at the start of the message.
      return failure(plain, SCHEMA_ERRORS.test(code) ? `${code}: ${message}` : message);
    default:
      return failure(plain, message);
  }
}

export const BAD_SERVER_ID = failure(SQLITE.ERROR, 'server ID is not valid');

/** Codes for refused membership requests. All other refusals get SQLITE.ERROR. */
const ADMIN: Readonly<Record<string, number>> = {
  NOT_LEADER: DQLITE.NOT_LEADER,
  LEADERSHIP_LOST: DQLITE.LEADERSHIP_LOST,
  CHANGE_IN_PROGRESS: SQLITE.BUSY,
};

/**
 * Returns what a plain client gets for a refused membership request (client-protocol.md §10.3). The node's errors
 * already have C dqlite's texts.
 */
export function adminFailure(error: unknown): Failure {
  const code = error instanceof QuorateError ? ADMIN[error.code] : undefined;
  return failure(code ?? SQLITE.ERROR, messageOf(error));
}
