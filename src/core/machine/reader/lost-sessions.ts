import { DISPLACED, failure, failureOfDefect, SQLITE } from '../../../common/base/index.ts';
import type { RequestFailure } from '../messages.ts';
import type { RequestLoop } from '../statement/request-loop.ts';
import type { ReaderJob, ReaderSession } from './reader-session.ts';

const LOST_WITH_SQLITE = failure('SNAPSHOT_TOO_OLD', DISPLACED, {
  rawCode: SQLITE.ABORT,
  retryable: true,
});

/**
 * Returns the sessions whose work ends with a reader's instance of SQLite, and what each is told. `unwound` are the requests
 * that were running, the one that has met `error` first.
 */
export function lostSessions(
  reader: RequestLoop<ReaderSession>,
  unwound: readonly ReaderJob[],
  error: unknown,
): ReadonlyMap<ReaderSession, RequestFailure> {
  const lost = new Map<ReaderSession, RequestFailure>();
  for (const session of reader.allSessions()) {
    const job = session.current;
    if (job !== undefined && job === unwound[0])
      lost.set(session, job.withStatementIndex(failureOfDefect(error)));
    else if (session.pooled !== undefined || (job !== undefined && unwound.includes(job)))
      lost.set(session, LOST_WITH_SQLITE);
  }
  return lost;
}
