import {
  DISPLACED,
  failure,
  failureOfDefect,
  MIGRATION_STOPPED_NODE,
  must,
  SQLITE,
  shellCommand,
} from '../../../common/base/index.ts';
import type { LastAnswer, RequestFailure } from '../messages.ts';
import { claimOf, type MigrationExecutor } from './migrations/migration-executor.ts';
import type { MachineParts } from './parts.ts';
import type { WriterJob, WriterSession } from './writer-session.ts';

const STOPPED_LEADER =
  'the migration has met a defect in Quorate, which has stopped the leader. Please report it with the log of that ' +
  'node. Then correct the migration, or start it again';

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
  migrations: MigrationExecutor,
  unwound: readonly WriterJob[],
  error: unknown,
): void {
  for (const database of state.databases.values()) {
    database.forgetConnections();
    // An online migration goes on as it does under a new leader.
    database.online = undefined;
  }
  const culprit = unwound.at(0)?.done === false ? unwound[0] : undefined;
  for (const session of [...state.allSessions()]) {
    const { current: job, ownConnection, restore } = session;
    const wasRunning = job !== undefined && unwound.includes(job);
    const isLost = wasRunning || ownConnection !== undefined || restore !== undefined;
    if (!isLost || session === culprit?.session) continue;
    const claim = job === undefined ? session.migration?.context.request : claimOf(job);
    const database = job === undefined ? session.database : state.database(job.submit.database);
    if (claim !== undefined) must(database).displacedMigration = claim;
    endWork(state, session, LOST_WITH_SQLITE);
  }
  if (culprit === undefined) return;
  const reason = failureOfCulprit(culprit, error, { code: 'MIGRATION_FAILED' });
  const claim = claimOf(culprit);
  if (claim === undefined) endWork(state, culprit.session, reason);
  else {
    const named = { ...reason, message: `${claim.name}: ${reason.message}` };
    endWork(state, culprit.session, named, () => migrations.recordCrash(culprit, claim, named));
  }
}

/** Rolls back a session's transaction, and fails its request. `meanwhile` runs between the two. */
function endWork(
  state: MachineParts,
  session: WriterSession,
  reason: RequestFailure,
  meanwhile?: () => void,
): void {
  const { current: job, ownConnection } = session;
  job?.dropStream();
  state.transactions.lose(session, reason);
  meanwhile?.();
  if (job !== undefined) state.fail(job, reason);
  // After a ROLLBACK, the session would go on without its settings.
  if (ownConnection?.hasSessionState)
    state.port.post({ kind: 'session-lost', session: session.id });
}

/**
 * Returns the last answer to the request at which the SQL thread dies. A dead thread seals nothing, so only what the
 * request had committed earlier can reach the log.
 */
export function lastAnswerTo(job: WriterJob, error: unknown): LastAnswer {
  const { observed } = job;
  const { request, database } = job.submit;
  const hasCommitted = observed?.kind === 'speculative' && observed.wrote;
  const outcome = hasCommitted ? 'unknown' : 'rolled-back';
  const failure = failureOfCulprit(job, error, MIGRATION_STOPPED_NODE);
  const claim = claimOf(job);
  if (claim === undefined) {
    const message = `${failure.message}. That node has stopped`;
    return { request, failure: { ...failure, message, outcome } };
  }
  const { namespace, name, manifest, run, by, release } = claim;
  const message = `${name}: ${STOPPED_LEADER}: ${shellCommand`quorate migrate repair ${name}`}`;
  const report = { op: 'failed', namespace, name, manifest, run, by, release };
  const json = JSON.stringify({ ...report, reason: STOPPED_LEADER, isFinal: true });
  return { request, failure: { ...failure, message, outcome }, migration: { database, json } };
}

/** A migration needs a code of its own, since clients try it again at once after any other. */
function failureOfCulprit(
  job: WriterJob,
  error: unknown,
  ofMigration: Partial<RequestFailure>,
): RequestFailure {
  const reason = job.withStatementIndex(failureOfDefect(error));
  const migrates = job.submit.work.action === 'schema' || job.session.migration !== undefined;
  return migrates ? { ...reason, ...ofMigration } : reason;
}
