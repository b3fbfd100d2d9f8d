import { failure, LIMITS, limitNamed, QuorateError, SQLITE } from '../../../common/base/index.ts';
import type { RequestFailure } from '../messages.ts';

/** Result codes that dqlite adds to SQLite's. dqlite clients receive them in errors (client-protocol.md §10). */
export const DQLITE = { NOT_LEADER: 10250, LEADERSHIP_LOST: 10506 } as const;

/** Returns an error that `failureOf` turns back into this failure. */
export function errorOf(reason: RequestFailure): QuorateError {
  return new QuorateError(reason.code, reason.message, reason);
}

/** Runs `work`, and returns undefined if it throws a QuorateError. For callers that have a fallback. */
export function attempt<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
    return undefined;
  }
}

/** The error for a statement that writes where only reading is allowed. */
export function readOnly(
  message = "a transaction or batch of mode 'read' cannot write: begin it with mode 'write'",
  cause?: unknown,
): QuorateError {
  return new QuorateError('SQLITE_READONLY', message, {
    rawCode: SQLITE.READONLY,
    extendedCode: 'SQLITE_READONLY',
    cause,
  });
}

/** Whether a statement was refused because it would change the state of a connection that sessions share (M11). */
export function needsOwnConnection(error: unknown): boolean {
  return error instanceof QuorateError && error.code === 'SESSION_STATE';
}

/** The failure of a transaction whose old database version was discarded to free memory (S5). */
export const TOO_OLD: RequestFailure = failure(
  'SNAPSHOT_TOO_OLD',
  'others needed the memory of the old data that it read',
  { rawCode: SQLITE.ABORT, retryable: true },
);

export const NOT_LEADER: RequestFailure = failure('NOT_LEADER', 'not leader', {
  rawCode: DQLITE.NOT_LEADER,
  retryable: true,
  outcome: 'rolled-back',
});

/** The failure of a request that was stopped by a leadership transfer. The request has had no effect. */
export const HANDED_OVER: RequestFailure = failure(
  'LEADERSHIP_TRANSFER',
  'leadership is being transferred',
  { rawCode: DQLITE.LEADERSHIP_LOST, retryable: true },
);

export const INTERRUPTED: RequestFailure = failure('SQLITE_INTERRUPT', 'interrupted', {
  rawCode: SQLITE.INTERRUPT,
});

export const TIMED_OUT: RequestFailure = failure('TIMEOUT', 'the request ran into its deadline', {
  rawCode: SQLITE.INTERRUPT,
});

/**
 * The failure of an idle transaction. A common cause: the program runs statements outside the transaction by mistake,
 * and they wait for that transaction to end. Programs written for dqlite retry on BUSY_SNAPSHOT by themselves.
 */
export const idleFor = (idleMs: number): RequestFailure =>
  failure(
    'TRANSACTION_IDLE',
    `nothing happened in it for ${idleMs} ms (${limitNamed('transactionIdleMs')}); were its statements run on the database instead of the transaction (db.execute for tx.execute)? Those wait until it has ended`,
    { rawCode: SQLITE.BUSY_SNAPSHOT },
  );

export const STALLED: RequestFailure = failure(
  'QUERY_STALLED',
  'the client read no rows, and others needed the connection',
  { rawCode: SQLITE.ABORT },
);

export const statementTooLong = (limitMs: number): RequestFailure =>
  failure(
    'STATEMENT_TOO_LONG',
    `the statement took longer than ${limitMs} ms, the limit of a node without threads of its own; start the node with threads: true`,
    { rawCode: SQLITE.INTERRUPT },
  );

/** The failure of a long query that has no time limit of its own and kept another query waiting. */
export const madeRoom = (limitMs: number): RequestFailure =>
  failure(
    'STATEMENT_TOO_LONG',
    `the query took longer than ${limitMs} ms while others waited for its thread (${limitNamed('transactionTotalMs')}); give it a limit of its own (timeoutMs)`,
    { rawCode: SQLITE.INTERRUPT },
  );

/** Last words of the error message for a transaction that exceeded its total time limit. */
export const TOO_LONG = `took too long (${limitNamed('transactionTotalMs')})`;

export const TRANSACTION_TOO_LONG: RequestFailure = failure(
  'TRANSACTION_TOO_LONG',
  `the transaction ${TOO_LONG}`,
  { rawCode: SQLITE.ABORT },
);

export const QUEUE_TIMED_OUT: RequestFailure = failure(
  'WRITE_QUEUE_TIMEOUT',
  `database is locked: the turn to write did not come in time (${limitNamed('writeQueueMs')})`,
  { rawCode: SQLITE.BUSY, retryable: true },
);

export const QUEUE_FULL: RequestFailure = failure(
  'WRITE_QUEUE_FULL',
  `too many writes wait for this database (${limitNamed('writeQueue')})`,
  { rawCode: SQLITE.BUSY, retryable: true },
);

export const EMPTY_STATEMENT: RequestFailure = failure('EMPTY_STATEMENT', 'empty statement');

const nameRule = (lengthMax: number): string =>
  `use 1 to ${lengthMax} of A-Z a-z 0-9 . _ -, no leading dot, and neither -wal nor -journal at the end`;

export const badName = (
  name: string,
  lengthMax: number = LIMITS.databaseNameBytes,
): RequestFailure =>
  failure(
    'DATABASE_NAME',
    `${JSON.stringify(name.slice(0, 100))} cannot be the name of a new database: ${name.includes('*') ? 'it is a pattern, and one database is needed here' : nameRule(lengthMax)}`,
    { rawCode: SQLITE.ERROR },
  );

export const LEFT_OPEN: RequestFailure = failure(
  'TRANSACTION_OPEN',
  'the text leaves a transaction open, and was rolled back: use transaction(), or end it in the same text',
  { rawCode: SQLITE.ERROR },
);

export const STATE_LOST: RequestFailure = failure(
  'SESSION_STATE',
  'the statement only changes its connection, and that of a single call ends with the call: run it in one script with what needs it (db.executeMultiple), or on a connection that you hold (db.connection())',
  { rawCode: SQLITE.ERROR },
);

export const COUNTERS_LOST: RequestFailure = failure(
  'SESSION_STATE',
  'last_insert_rowid(), changes() and total_changes() are about earlier statements of the same connection, and a single call has none: use lastInsertRowid and rowsAffected of the result, or RETURNING, or run both in a transaction, a batch or on a connection that you hold (db.connection())',
  { rawCode: SQLITE.ERROR },
);
