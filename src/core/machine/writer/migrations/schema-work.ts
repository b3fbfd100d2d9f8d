import { type Connection, InternalSql } from '../../../engine/index.ts';
import type { MachineDatabase } from '../machine-database.ts';
import type { MachineParts } from '../parts.ts';
import type { WriterJob } from '../writer-session.ts';
import type { SchemaParticipants } from './schema-participants.ts';

/** A request about the schema, and the private connection that serves it. */
export interface SchemaWork {
  readonly state: MachineParts;
  readonly participants: SchemaParticipants;
  readonly job: WriterJob;
  readonly database: MachineDatabase;
  readonly connection: Connection;
  /** The limit of the last `writeWithin`. */
  limitMs?: number;
}

/** Runs a write transaction, or one that only reads and is rolled back. */
export function write<T>(
  work: Omit<SchemaWork, 'participants'>,
  run: (sql: InternalSql) => T,
  commits = true,
): T {
  const { state, job, database, connection } = work;
  const before = state.observedHead(database);
  const sql = new InternalSql(connection);
  try {
    return state.guard.run(job, () => sql.transaction(() => run(sql), commits));
  } finally {
    job.observe(state.guard.takeChanged() ? state.committed(database) : before);
  }
}

/** Runs a transaction without the write lock. Any write in it fails, as does every later one on this connection. */
export function read<T>(work: SchemaWork, run: (sql: InternalSql) => T): T {
  const { state, job, database, connection } = work;
  return state.guard.run(job, () => {
    connection.privileged = true;
    connection.execute('PRAGMA query_only = 1; BEGIN');
    try {
      return run(new InternalSql(connection));
    } finally {
      if (!connection.autocommit) connection.execute('ROLLBACK');
      job.observe(state.observedHead(database));
    }
  });
}

/** Runs a write transaction for which other writers wait at most `limitMs`. */
export function writeWithin<T>(work: SchemaWork, limitMs: number, run: (sql: InternalSql) => T): T {
  const { session } = work.job;
  work.limitMs = limitMs;
  session.transactionDeadline = work.state.clock.now() + limitMs;
  try {
    return write(work, run);
  } finally {
    session.transactionDeadline = Number.POSITIVE_INFINITY;
  }
}
