import { statementErrorOf } from '../../client/index.ts';
import { extendedName, QuorateError, SQLITE } from '../../common/base/index.ts';

/** An error as SQLite would report it. Each driver makes its own kind of error from this. */
export interface SqliteFailure {
  /** The extended result code, as a number and by name. */
  readonly number: number;
  readonly code: string;
  readonly message: string;
  readonly cause: QuorateError;
}

/** Errors that SQLite would report as SQLITE_BUSY, even where they are not `retryable`. */
const BUSY: ReadonlySet<string> = new Set(['TX_ABORTED', 'TIMEOUT', 'WRITE_QUEUE_TIMEOUT']);
const LOCKED = 'database is locked';

export function sqliteFailure(cause: QuorateError): SqliteFailure {
  const number = numberOf(statementErrorOf(cause));
  return { number, code: extendedName(number), message: messageOf(number, cause), cause };
}

/** Programs recognise these two errors by their message, too. */
function messageOf(number: number, { message }: QuorateError): string {
  if (number === SQLITE.READONLY) return 'attempt to write a readonly database';
  return number === SQLITE.BUSY && message !== LOCKED ? `${LOCKED}: ${message}` : message;
}

function numberOf({ code, rawCode, outcome, retryable }: QuorateError): number {
  // Programs repeat a call after SQLITE_BUSY, which must therefore mean that it had no effect. A violated constraint
  // keeps its code, although OR FAIL leaves the statement's earlier rows in the transaction.
  if (outcome === 'unknown' && code !== 'SQLITE_CONSTRAINT') return SQLITE.IOERR;
  if (code === 'SQLITE_CANTOPEN') return SQLITE.CANTOPEN;
  if (code === 'NOT_A_DATABASE') return SQLITE.NOTADB;
  if (code.startsWith('SQLITE_')) return rawCode ?? SQLITE.ERROR;
  if (retryable || BUSY.has(code)) return SQLITE.BUSY;
  return code.endsWith('_TOO_LARGE') ? SQLITE.TOOBIG : SQLITE.ERROR;
}

const REFUSALS = {
  tables:
    "the application's own virtual tables are not supported, because statements run on the cluster's leader, which cannot call into this process: pass the rows as JSON to json_each(), or use a temporary table",
  extensions:
    'native extensions cannot be loaded, because Quorate runs SQLite as WebAssembly: FTS5, R-Tree, JSON, math functions and vector search are built in',
  hooks:
    "sessions, changesets and authorizers are not supported, because statements run on the cluster's leader, which cannot call into this process",
  limits:
    "a connection cannot have limits of its own, because its statements share connections on the cluster's leader: set the option limits of the nodes",
  statistics:
    "a statement has no counters of its own, because the cluster's nodes share compiled statements between connections: use EXPLAIN QUERY PLAN",
  attached: 'only the main database can be copied, because attached databases are not replicated',
  deserialize:
    'deserialize() is not supported, because other instances use the same database: write the bytes to a file, and import it with quorate restore',
} as const;

/** Returns the error for a feature of the drivers that cannot work with a replicated database. */
export function refusal(feature: keyof typeof REFUSALS): QuorateError {
  return new QuorateError('NOT_SUPPORTED', `Quorate: ${REFUSALS[feature]}`);
}
