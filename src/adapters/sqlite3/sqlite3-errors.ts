import { isTransient } from '../../client/index.ts';
import { codeOf, QuorateError, RESULT_CODES } from '../../common/base/index.ts';

/** SQLite's codes for mistakes that the client or this adapter finds before SQLite sees the statement. */
const SQLITE_CODES: Readonly<Record<string, string>> = {
  PARAMETERS: 'SQLITE_RANGE',
  EMPTY_STATEMENT: 'SQLITE_MISUSE',
  TRANSACTION_OPEN: 'SQLITE_ERROR',
  NOT_A_DATABASE: 'SQLITE_NOTADB',
};
const NUMBERS: Readonly<Record<string, number>> = RESULT_CODES;

/** Whether the cluster is unavailable or turns this client away, as opposed to a fault of the file or the settings. */
export function cannotConnect(error: unknown): boolean {
  return isTransient(error) || ['TLS_REFUSED', 'UNAUTHORIZED'].includes(codeOf(error));
}

/** Returns an SQLite error in the form of the package `sqlite3`. Other errors stay as they are. */
export function sqlite3Error(error: unknown): unknown {
  if (!(error instanceof QuorateError)) return error;
  const { message, rawCode } = error;
  const code = SQLITE_CODES[error.code] ?? error.code;
  if (!code.startsWith('SQLITE_')) return error;
  const errno =
    NUMBERS[code.slice('SQLITE_'.length)] ?? (rawCode === undefined ? undefined : rawCode & 0xff);
  return Object.assign(new Error(`${code}: ${message}`, { cause: error }), { code, errno });
}
