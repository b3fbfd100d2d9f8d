import { baseName, DQLITE, extendedName, QuorateError, SQLITE } from '../../common/base/index.ts';
import { PROTOCOL_FAILURE } from '../../common/wire/index.ts';

/** For error codes that C dqlite does not have, a Quorate node puts the code at the start of the failure's text. */
const OWN_CODE = /^(SCHEMA_[A-Z_]+|DDL_REFUSED|RESERVED_TABLE): /;

const NOT_LEADER: ReadonlySet<number> = new Set([DQLITE.NOT_LEADER, 8202]);
const LEADERSHIP_LOST: ReadonlySet<number> = new Set([DQLITE.LEADERSHIP_LOST, 8458]);
/** Message of SQLITE_DONE. A C dqlite node fails with it if the statement succeeded but its replication failed. */
const RAN_TO_ITS_END = 'no more rows available';
/** The greatest primary SQLite result code that is an error (SQLITE_NOTADB). */
const LAST_OF_SQLITE = 26;

/**
 * Converts a Failure response of dqlite's protocol to a QuorateError (client-protocol.md §10). Pass `committing` for a
 * request that may commit: a loss of leadership then makes its outcome unknown.
 */
export function plainFailure(code: number, message: string, committing: boolean): QuorateError {
  const undone = { retryable: true, outcome: 'rolled-back' } as const;
  if (NOT_LEADER.has(code)) return new QuorateError('NOT_LEADER', message, undone);
  const isLost = LEADERSHIP_LOST.has(code);
  if (isLost || (committing && (code === SQLITE.IOERR || message === RAN_TO_ITS_END))) {
    const options = committing ? ({ retryable: false, outcome: 'unknown' } as const) : undone;
    return new QuorateError(
      code === SQLITE.IOERR ? 'SQLITE_IOERR' : 'LEADERSHIP_LOST',
      message,
      options,
    );
  }
  if (code === SQLITE.NOTFOUND) {
    return new QuorateError(
      'CONNECTION_LOST',
      `the server no longer has this connection's database or statement open: ${message}`,
      undone,
    );
  }
  if (code === PROTOCOL_FAILURE.EMPTY_STATEMENT)
    return new QuorateError('EMPTY_STATEMENT', message);
  if (code === PROTOCOL_FAILURE.DATABASE_NOT_FOUND)
    return new QuorateError('DATABASE_NOT_FOUND', message);
  const own = code === SQLITE.ERROR ? OWN_CODE.exec(message) : null;
  if (own !== null) {
    const [prefix, name = ''] = own;
    return new QuorateError(name, message.slice(prefix.length), { outcome: 'rolled-back' });
  }
  const base = code & 255;
  if (code > 0xffff || base > LAST_OF_SQLITE || code === PROTOCOL_FAILURE.PARSE) {
    return new QuorateError('NOT_SUPPORTED', `${message} (code ${code})`);
  }
  const known = { rawCode: code, extendedCode: extendedName(code) };
  return new QuorateError(
    baseName(code),
    message,
    base === SQLITE.BUSY ? { ...known, ...undone } : known,
  );
}
