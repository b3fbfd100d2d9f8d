import { failure, PAGE_SIZE_BYTES, QuorateError, SQLITE } from '../../../common/base/index.ts';
import { type Connection, InternalSql, type Statement, vacuumsMain } from '../../engine/index.ts';
import type { RequestFailure } from '../messages.ts';
import { errorOf } from '../statement/failure.ts';
import type { MachineState } from './machine-state.ts';
import type { Members } from './members.ts';
import type { WriterJob } from './writer-session.ts';

/** Bytes that no VACUUM can save, for each page. A row in a leaf takes at least a pointer and a length beside its payload. */
const CONTENT_BYTES = "SELECT payload + iif(pagetype = 'leaf', 3 * ncell, 0) FROM dbstat";

export function vacuumTooLarge({ tooLarge }: Members): RequestFailure {
  return failure(
    'TX_TOO_LARGE',
    `VACUUM writes all rows again in a single transaction, and ${tooLarge}. New rows reuse the free pages without it. ` +
      'If the database has auto_vacuum=incremental, release them in steps, with PRAGMA incremental_vacuum(25000). ' +
      'Otherwise, shrinking it takes a new cluster: stop all writes, save each database with quorate backup, run VACUUM on the file ' +
      'with sqlite3, and pass all files to quorate restore --dir (docs/operate/free-disk-space.md)',
    { rawCode: SQLITE.FULL },
  );
}

/**
 * If the statement is a VACUUM that cannot fit into a transaction, releases it and returns that error. SQLite would
 * notice only after it has copied the whole database. One that may fit is left to run.
 */
export function refusedVacuum(
  { guard, members }: MachineState,
  job: WriterJob,
  connection: Connection,
  statement: Statement,
): unknown {
  if (job.statement.kind !== 'vacuum' || statement.readonly || !connection.autocommit)
    return undefined;
  job.isSureToFinish = true;
  try {
    const isTooLarge = guard.run(job, () =>
      rewritesMoreThan(connection, statement.sql, members.transactionBytes),
    );
    if (isTooLarge) throw errorOf(vacuumTooLarge(members));
    return undefined;
  } catch (error) {
    // A table of the application may hide `dbstat`.
    if (error instanceof QuorateError && error.code === 'SQLITE_ERROR') return undefined;
    statement.release();
    return error;
  }
}

/** Reads only as many pages as it takes to exceed the limit. */
function rewritesMoreThan(connection: Connection, vacuum: string, limitBytes: number): boolean {
  const sql = new InternalSql(connection);
  const usedPages = sql.count('PRAGMA page_count') - sql.count('PRAGMA freelist_count');
  if (usedPages * PAGE_SIZE_BYTES <= limitBytes || !vacuumsMain(connection, vacuum)) return false;
  const pages = connection.prepareAsIs(CONTENT_BYTES);
  try {
    let bytes = 0;
    while (bytes <= limitBytes && pages?.step()) bytes += pages.double(0);
    return bytes > limitBytes;
  } finally {
    pages?.release();
  }
}
