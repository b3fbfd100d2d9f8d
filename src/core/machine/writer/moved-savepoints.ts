import { must, QuorateError } from '../../../common/base/index.ts';
import { type Connection, InternalSql } from '../../engine/index.ts';
import type { MovedSavepoint } from '../messages.ts';
import { resultOfControl } from '../statement/sql-job.ts';
import { beginWithPages } from './moved-pages.ts';
import type { WriterJob, WriterSession } from './writer-session.ts';

/*
 * SQLite does not know the savepoints that a transaction had open when it moved to this thread (M34). They enclose all
 * that it does know, so a name refers to one of them exactly if SQLite cannot find it.
 */

/** Encloses the savepoints that were opened on this thread, so that they can be released together. */
const SINCE_MOVE = '__quorate_moved';

/** Sets the savepoints that enclose everything which the session's transaction does from now on. */
export function setMovedSavepoints(
  session: WriterSession,
  connection: Connection,
  savepoints: readonly MovedSavepoint[],
): void {
  session.movedSavepoints = savepoints;
  if (savepoints.length > 0) connection.execute(`SAVEPOINT ${SINCE_MOVE}`);
}

/**
 * Carries out a RELEASE or ROLLBACK TO that has failed with `error`, if it names a moved savepoint. Returns the
 * statement's final error, if any. If the savepoint cannot be restored, the whole transaction is rolled back.
 */
export function retryOnMovedSavepoint(
  job: WriterJob,
  connection: Connection,
  error: unknown,
): unknown {
  if (!(error instanceof QuorateError) || !error.message.startsWith('no such savepoint')) {
    return error;
  }
  const { session, statement } = job;
  const savepoints = session.movedSavepoints;
  const level = savepoints.findLastIndex(({ name }) => name === statement.control?.name);
  if (level < 0) return error;
  const isRelease = statement.kind === 'release';
  try {
    if (isRelease) connection.execute(`RELEASE ${SINCE_MOVE}`);
    else beginAgain(session, connection, savepoints[level]);
    setMovedSavepoints(session, connection, savepoints.slice(0, isRelease ? level : level + 1));
  } catch (lost) {
    if (!(lost instanceof QuorateError)) throw lost;
    if (!connection.autocommit) connection.execute('ROLLBACK');
    return lost;
  }
  job.results.push(resultOfControl(job.submit.format, session.counters));
  return undefined;
}

function beginAgain(
  session: WriterSession,
  connection: Connection,
  { commands }: MovedSavepoint,
): void {
  // This setting ends with a ROLLBACK, but not with a ROLLBACK TO.
  const defersKeys = new InternalSql(connection).count('PRAGMA defer_foreign_keys') === 1;
  connection.execute('ROLLBACK');
  beginWithPages(must(session.database), connection, commands);
  if (defersKeys) connection.execute('PRAGMA defer_foreign_keys = ON');
}
