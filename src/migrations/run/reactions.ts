import type { QuorateError } from '../../common/base/index.ts';
import { MIGRATION_FAILURES } from '../../common/migration-rules/index.ts';

/** The requests that the coordinator sends to the leader. */
export type Operation = 'register' | 'compare' | 'migrate' | 'repeat';

/** What the coordinator does about an error. */
export type Reaction =
  /** The error may be temporary, or the outcome unknown. Begin a new round, which finds out what has happened. */
  | 'retry'
  /** Something blocks the request for now. Go on with the other work. */
  | 'wait'
  /** The migration or the repeatable SQL has failed. Report it, and go on with the other work. */
  | 'failed'
  /** This code cannot use the database. It takes other code or an operator to change that. */
  | 'refused'
  /** As 'refused', unless the migration list fits once it has the kinds and checksums that the database recorded. */
  | 'compare';

type Row = Partial<Record<Operation, Reaction>>;

const REFUSED: Row = { register: 'refused', migrate: 'refused', repeat: 'refused' };
const BLOCKED: Row = { migrate: 'wait', repeat: 'wait' };
const FAILED: Row = { migrate: 'failed', repeat: 'refused' };

/** The reaction by error code and operation. Whatever is missing means 'retry'. */
const REACTIONS: Readonly<Record<string, Row>> = {
  BAD_MIGRATIONS: REFUSED,
  UNAUTHORIZED: REFUSED,
  FORBIDDEN: REFUSED,
  PARTICIPANT_CONFLICT: REFUSED,
  SCHEMA_EPOCH_GAP: REFUSED,
  SCHEMA_DIVERGED: { ...REFUSED, register: 'compare', compare: 'refused' },
  SCHEMA_TOO_NEW: { ...REFUSED, register: 'compare' },
  // For the list: a new migration was inserted before an applied one. For a migration: its predecessor is pending.
  MIGRATION_OUT_OF_ORDER: { ...BLOCKED, register: 'compare', compare: 'refused' },
  MIGRATION_BLOCKED: BLOCKED,
  MIGRATION_HELD: BLOCKED,
  SCHEMA_UNREGISTERED: BLOCKED,
  // A C dqlite member cannot lock out older code. An operator can replace the member or force the migration.
  UNSAFE_MIGRATION: BLOCKED,
  ...Object.fromEntries([...MIGRATION_FAILURES].map((code) => [code, FAILED])),
  CHECKSUM_MISMATCH: FAILED,
  MIGRATION_INVALID: FAILED,
  MIGRATION_STUCK: FAILED,
  MIGRATION_UNKNOWN: FAILED,
  // An operator must resolve a change outside of migrations, but the application can serve meanwhile.
  DRIFT_DETECTED: { migrate: 'failed', repeat: 'failed' },
};

export function reactionTo(operation: Operation, error: QuorateError): Reaction {
  const listed = REACTIONS[error.code]?.[operation];
  if (listed !== undefined) return listed;
  // Unlike a migration, repeatable SQL fails with SQLite's own codes.
  const isOfSql = error.rawCode !== undefined && !error.retryable && error.outcome !== 'unknown';
  return operation === 'repeat' && isOfSql ? 'refused' : 'retry';
}
