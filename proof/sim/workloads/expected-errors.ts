import { QuorateError } from '../../../src/common/base/index.ts';
import { type Anomaly, BROKEN_BY, type Outcome } from '../checkers/index.ts';
import { Violation } from '../invariants/violation.ts';

/**
 * Errors that faults may cause. Any other error is a defect of the client or of a node, or shows lost or repeated
 * writes.
 */
const EXPECTED: ReadonlySet<string> = new Set([
  'CONNECTION_LOST',
  'DISK_FULL',
  'LEADERSHIP_LOST',
  'LEADERSHIP_TRANSFER',
  'NODE_STOPPED',
  'NOT_LEADER',
  'OUTCOME_UNKNOWN',
  'OVERLOADED',
  'SQLITE_BUSY',
  'TIMEOUT',
  'TX_ABORTED',
  'WRITE_QUEUE_TIMEOUT',
]);

/** Whether faults may cause an error. */
export function isExpected(error: unknown): error is QuorateError {
  if (!(error instanceof QuorateError)) return false;
  if (error.code === 'SQLITE_FULL') return error.message.includes('disks are too full');
  // With a server that was slow to answer Hello the client speaks plain dqlite, which has no other code for a write
  // with an unknown outcome.
  return EXPECTED.has(error.code) || (error.code === 'SQLITE_IOERR' && error.outcome === 'unknown');
}

/** Throws errors that are not expected under faults. */
export function expectQuorateError(error: unknown): QuorateError {
  if (isExpected(error)) return error;
  throw error;
}

/** A replica may be so far behind that it lacks the tables, or the database. */
export function isBeforeTables(error: unknown): boolean {
  if (!(error instanceof QuorateError)) return false;
  return error.code === 'DATABASE_NOT_FOUND' || error.message.includes('no such table');
}

/** Throws errors that are not expected when any replica may answer, however old. */
export function expectLocalError(error: unknown): void {
  const tooStale = error instanceof QuorateError && error.code === 'TOO_STALE';
  if (!tooStale && !isBeforeTables(error)) expectQuorateError(error);
}

/**
 * Returns what an error says about a write. `committing`: false if COMMIT had not been sent, so that nothing can have
 * happened.
 */
export function outcomeOf(error: unknown, committing = true): Outcome {
  const { outcome } = expectQuorateError(error);
  if (!committing || outcome === 'rolled-back') return 'failed';
  return outcome === 'committed' ? 'ok' : 'unknown';
}

/** Throws the invariant that an anomaly breaks. */
export function refuse(workload: string, anomaly: Anomaly | undefined): void {
  if (anomaly === undefined) return;
  throw new Violation(BROKEN_BY[anomaly.name], `${workload}: ${anomaly.name}: ${anomaly.detail}`);
}
