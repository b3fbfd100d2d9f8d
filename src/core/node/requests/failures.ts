import { failure, type LogIndex, type RequestFailure, SQLITE } from '../../../common/base/index.ts';
import { STATEMENT_WRITES } from '../../../common/rights/index.ts';
import type { RequestEnd } from '../../machine/index.ts';

/** Marks a failure whose request had no effect and may be retried. */
const SAFE_TO_RETRY = { retryable: true, outcome: 'rolled-back' } as const;

/** Advice for a write whose outcome is unknown. */
const CHECK_BEFORE_RETRY = 'check whether it took effect before you retry it';

/** Nothing was executed: this node does not lead. */
export const NOT_LEADER = failure('NOT_LEADER', 'not leader', SAFE_TO_RETRY);

/** The request was executed and rolled back, or it has seen data that was never committed. */
export const LEADERSHIP_LOST = failure(
  'LEADERSHIP_LOST',
  'this node lost leadership, so the transaction was rolled back',
  SAFE_TO_RETRY,
);

/** The write was proposed, and may or may not be committed. */
export const OUTCOME_UNKNOWN = failure(
  'OUTCOME_UNKNOWN',
  `outcome unknown: the write was sent to the other nodes, but this node could not learn in time whether it was committed; ${CHECK_BEFORE_RETRY}`,
  { outcome: 'unknown' },
);

/** The last statement of a script was rolled back, but earlier ones may have been committed. */
export const SCRIPT_CUT_SHORT = failure(
  'OUTCOME_UNKNOWN',
  'outcome unknown: this node lost leadership during the script, ' +
    'and some of its statements may have been committed; check which ones took effect before you retry',
  { outcome: 'unknown' },
);

/** Nothing was executed. An earlier request ran out of time, and its transaction was rolled back. */
export const TRANSACTION_GIVEN_UP = failure(
  'TX_ABORTED',
  'the transaction was rolled back, because one of its statements could not be completed in time',
  SAFE_TO_RETRY,
);

/** The request was not executed, because its session had already lost its transaction and settings. */
export const SESSION_ENDED = failure(
  'TX_ABORTED',
  'this transaction or dedicated connection has ended, ' +
    'because the node lost leadership or could not respond in time; open a new one',
  SAFE_TO_RETRY,
);

/** The same, after the SQL thread has replaced its instance of SQLite. */
export const SESSION_DISPLACED = failure(
  'TX_ABORTED',
  'this transaction or dedicated connection has ended, because the node had to replace its instance of SQLite; open a new one',
  SAFE_TO_RETRY,
);

/** Nothing was executed, because the request's transaction has ended. This does not say whether it committed. */
export const NO_TRANSACTION = failure(
  'TX_CLOSED',
  'the statement was not executed, because its transaction has already ended',
);

export const INTERRUPTED = failure('SQLITE_INTERRUPT', 'interrupted', {
  rawCode: 9,
  extendedCode: 'SQLITE_INTERRUPT',
});

/** The leader's disk is full. Safe to retry, since the write had no effect (S10). */
export const DISK_FULL = failure(
  'DISK_FULL',
  'the disk of the leader is full: free some disk space there, or enlarge the volume',
  SAFE_TO_RETRY,
);

export const TOO_MANY_WAITING = failure(
  'OVERLOADED',
  'too many requests are waiting for the newly elected leader to become ready; try again shortly',
  SAFE_TO_RETRY,
);

export const STOPPING = failure('NODE_STOPPED', 'the node is stopping', { retryable: true });

/** The SQL thread and a reader thread each redirected the statement to the other. That is a bug, so no retry. */
const NO_THREAD_ACCEPTED = failure(
  'INTERNAL',
  'internal error: neither the writer thread nor a reader thread accepted the statement',
);

const READ_ONLY_TOKEN = failure('SQLITE_READONLY', STATEMENT_WRITES, {
  rawCode: SQLITE.READONLY,
  extendedCode: 'SQLITE_READONLY',
  outcome: 'rolled-back',
});

/** The failure for each reason why `route` finds no thread. */
export const REFUSED = { NOT_LEADER, REDIRECTED: NO_THREAD_ACCEPTED, READ_ONLY: READ_ONLY_TOKEN };

// A request whose deadline has passed before it has written anything may be retried.
export const NOT_STARTED_IN_TIME = failure(
  'TIMEOUT',
  'the request timed out before the node could start it',
  { retryable: true },
);

const NOT_FINISHED_IN_TIME = failure('TIMEOUT', 'the request exceeded its deadline', {
  retryable: true,
});

const NOT_CONFIRMED_IN_TIME = failure(
  'TIMEOUT',
  'timed out waiting for a majority of the voters to confirm that this node is still the leader',
  { retryable: true },
);

/** The other nodes are to blame for a timeout only if the request was not stopped before its end. */
export function expiredWhileHeld(end: RequestEnd | undefined): RequestFailure {
  const wasStopped = end?.kind === 'failed' && GIVEN_UP.has(end.failure.code);
  return wasStopped ? NOT_FINISHED_IN_TIME : NOT_CONFIRMED_IN_TIME;
}

export const DETACHED: RequestFailure = failure(
  'TOO_STALE',
  'this node has no replica, because it is a spare or not a member: read from a voter or a stand-by',
  { retryable: true },
);

/** Plain dqlite clients, whose reads need the leader's index, look for another node only after NOT_LEADER. */
export const DETACHED_NOT_LEADER: RequestFailure = { ...NOT_LEADER, message: DETACHED.message };

export function tooStale(ageMs: number, lag: number): RequestFailure {
  const age = Number.isFinite(ageMs) ? `${Math.round(ageMs)} ms old` : 'of unknown age';
  const message = `this node's replica is too stale for the read: it is ${age} and ${lag} log entries behind the leader`;
  return failure('TOO_STALE', message, { retryable: true });
}

export function sessionAhead(seen: LogIndex, committed: LogIndex): RequestFailure {
  const message =
    `this session has seen log entry ${seen}, but the cluster has committed only up to entry ${committed}. ` +
    'The session belongs to another cluster, or dates from before a recovery; begin a new session';
  return failure('SESSION_AHEAD', message);
}

/**
 * Adapts the failure of a script whose first `committed` statements are committed (S4). The failure must not look like
 * a loss of leadership, because clients would then retry the script automatically (S3).
 */
export function afterCommit(failed: RequestFailure, committed: number): RequestFailure {
  const { rawCode, code } = failed;
  if (code === 'NOT_LEADER' || LOSS_OF_LEADERSHIP.has(rawCode)) {
    return { ...SCRIPT_CUT_SHORT, statementIndex: committed };
  }
  const outcome = failed.outcome ?? (committed > 0 ? 'rolled-back' : 'unknown');
  return { ...failed, retryable: false, outcome };
}

/** The dqlite error codes for "not leader" and "leadership lost" (client-protocol.md §10). */
const LOSS_OF_LEADERSHIP: ReadonlySet<number> = new Set([10250, 10506]);

/** Failures that include the leader's address, because the client turns to the leader next. */
export const WITH_LEADER_ADDRESS: ReadonlySet<string> = new Set([
  'NOT_LEADER',
  'LEADERSHIP_LOST',
  'OUTCOME_UNKNOWN',
]);

/** Failures that report an earlier end of the transaction, rather than a problem with the request itself. */
export const TRANSACTION_ENDED: ReadonlySet<string> = new Set(['TX_ABORTED', 'TX_CLOSED']);

/** Failures with which a thread stops a request that was waiting or running. */
export const GIVEN_UP: ReadonlySet<string> = new Set([
  'TIMEOUT',
  'WRITE_QUEUE_TIMEOUT',
  'SQLITE_INTERRUPT',
]);

/** Says why a statement was interrupted, which its thread does not know. */
export const CANCELLED_BY_OPERATOR = { message: 'the statement was cancelled by an operator' };
export const EXPIRED = {
  code: 'TIMEOUT',
  message: 'the request was interrupted, because it exceeded its timeout',
  retryable: true,
};
