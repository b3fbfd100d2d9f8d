import { failure, SQLITE } from '../../../common/base/index.ts';
import type { RequestFailure } from '../messages.ts';
import { DISPLACED, failureOfDefect } from '../statement/defects.ts';
import type { MachineParts } from './parts.ts';
import type { WriterJob } from './writer-session.ts';

/** Clients that were written for dqlite retry after BUSY_SNAPSHOT. */
const LOST_WITH_SQLITE = failure('TX_ABORTED', DISPLACED, {
  rawCode: SQLITE.BUSY_SNAPSHOT,
  retryable: true,
  outcome: 'rolled-back',
});

/**
 * Ends all work that needs the SQL thread's abandoned instance of SQLite. Head keeps every commit, and transactions on
 * other threads go on. `unwound` are the requests that were running, the one that has met `error` first.
 */
export function endWorkOfCrash(
  state: MachineParts,
  unwound: readonly WriterJob[],
  error: unknown,
): void {
  for (const database of state.databases.values()) {
    database.forgetConnections();
    // An online migration goes on as it does under a new leader.
    database.online = undefined;
  }
  for (const session of [...state.allSessions()]) {
    const { current: job, ownConnection, restore } = session;
    const wasRunning = job !== undefined && unwound.includes(job);
    if (!wasRunning && ownConnection === undefined && restore === undefined) continue;
    const isCulprit = wasRunning && job === unwound[0];
    const reason = isCulprit ? failureOfCulprit(job, error, 'MIGRATION_FAILED') : LOST_WITH_SQLITE;
    job?.dropStream();
    state.transactions.lose(session, reason);
    if (job !== undefined) state.fail(job, reason);
    // After a ROLLBACK, the session would go on without its settings.
    if (ownConnection?.hasSessionState)
      state.port.post({ kind: 'session-lost', session: session.id });
  }
}

/**
 * Returns the last answer to the request at which the SQL thread dies. A dead thread seals nothing, so only what the
 * request had committed earlier can reach the log.
 */
export function lastFailureOf(job: WriterJob, error: unknown): RequestFailure {
  const { observed } = job;
  const hasCommitted = observed?.kind === 'speculative' && observed.wrote;
  // Clients take MIGRATION_FAILED for a proof that the migration was rolled back.
  const reason = failureOfCulprit(job, error, 'MIGRATION_STUCK');
  const message = `${reason.message}. That node has stopped`;
  return { ...reason, message, outcome: hasCommitted ? 'unknown' : 'rolled-back' };
}

/** A migration needs a code of its own, since clients try it again at once after any other. */
function failureOfCulprit(job: WriterJob, error: unknown, ofMigration: string): RequestFailure {
  const reason = job.withStatementIndex(failureOfDefect(error));
  const migrates = job.submit.work.action === 'schema' || job.session.migration !== undefined;
  return migrates ? { ...reason, code: ofMigration } : reason;
}
