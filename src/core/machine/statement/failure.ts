import {
  DQLITE,
  failure,
  LIMITS,
  limitNamed,
  QuorateError,
  SQLITE,
} from '../../../common/base/index.ts';
import type { RequestFailure } from '../messages.ts';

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
  message = "a transaction or batch in mode 'read' cannot write: use mode 'write', or a connection that is not opened read-only",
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

export const TIMED_OUT: RequestFailure = failure('TIMEOUT', 'the request exceeded its deadline', {
  rawCode: SQLITE.INTERRUPT,
});

/** Names the settings for how long a transaction may be idle. */
export const IDLE_LIMIT: string = `the option idleMs, whose default is ${limitNamed('transactionIdleMs')}`;

/**
 * The failure of an idle transaction. A common cause: the client runs statements outside the transaction by mistake,
 * and they wait for that transaction to end. Clients written for dqlite retry on BUSY_SNAPSHOT by themselves.
 */
export const idleFor = (idleMs: number): RequestFailure =>
  failure(
    'TRANSACTION_IDLE',
    `it was idle for ${idleMs} ms (${IDLE_LIMIT}); check that its statements use tx.execute and not db.execute, whose writes wait until the transaction has ended`,
    { rawCode: SQLITE.BUSY_SNAPSHOT },
  );

export const STALLED: RequestFailure = failure(
  'QUERY_STALLED',
  'the query was aborted because the client stopped reading its rows while other requests needed its connection, memory or temporary files: read each stream to its end, or close it',
  { rawCode: SQLITE.ABORT },
);

export const statementTooLong = (limitMs: number): RequestFailure =>
  failure(
    'STATEMENT_TOO_LONG',
    `the statement took longer than ${limitMs} ms, which is the limit for a node without worker threads; start the node with threads: true (--threads on)`,
    { rawCode: SQLITE.INTERRUPT },
  );

/** The failure of a long query that has no time limit of its own and kept another query waiting. */
export const queryTooLong = (limitMs: number): RequestFailure =>
  failure(
    'STATEMENT_TOO_LONG',
    `the query took longer than ${limitMs} ms while other queries were waiting for its thread (${limitNamed('transactionTotalMs')}); pass timeoutMs to let it run longer`,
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
  `database is locked: timed out waiting for the write lock (${limitNamed('writeQueueMs')})`,
  { rawCode: SQLITE.BUSY, retryable: true },
);

export const QUEUE_FULL: RequestFailure = failure(
  'WRITE_QUEUE_FULL',
  `too many writes are waiting for this database (${limitNamed('writeQueue')})`,
  { rawCode: SQLITE.BUSY, retryable: true },
);

export const EMPTY_STATEMENT: RequestFailure = failure('EMPTY_STATEMENT', 'empty statement');

const nameRule = (lengthMax: number): string =>
  `use 1 to ${lengthMax} characters from A-Z a-z 0-9 . _ -, and do not start with a dot or end in -wal or -journal`;

export const badName = (
  name: string,
  lengthMax: number = LIMITS.databaseNameBytes,
): RequestFailure =>
  failure(
    'DATABASE_NAME',
    `${JSON.stringify(name.slice(0, 100))} cannot be the name of a new database: ${name.includes('*') ? 'it is a pattern, but this operation needs a single database' : nameRule(lengthMax)}`,
    { rawCode: SQLITE.ERROR },
  );

export const LEFT_OPEN: RequestFailure = failure(
  'TRANSACTION_OPEN',
  'the SQL left a transaction open, so that transaction was rolled back: use db.transaction(), or send BEGIN and COMMIT in the same script',
  { rawCode: SQLITE.ERROR },
);

export const STATE_LOST: RequestFailure = failure(
  'SESSION_STATE',
  'the statement only changes connection state, which is lost when the call ends: run it in one script with the statements that depend on it (db.executeMultiple), or on a dedicated connection (db.connection())',
  { rawCode: SQLITE.ERROR },
);

export const COUNTERS_LOST: RequestFailure = failure(
  'SESSION_STATE',
  'last_insert_rowid(), changes() and total_changes() refer to earlier statements on the same connection, but separate calls do not share a connection: use lastInsertRowid and rowsAffected from the result of the write, use RETURNING, or run both statements in a transaction, in a batch or on a dedicated connection (db.connection())',
  { rawCode: SQLITE.ERROR },
);
