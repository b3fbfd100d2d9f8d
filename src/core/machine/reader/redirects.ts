import { placementOnReader } from '../../../common/paths/index.ts';
import { classify } from '../../../common/sql/index.ts';
import type { ReaderJob } from './reader-session.ts';

/** Whether a request without a session must be redirected to the SQL thread. */
export function mustRedirect(job: ReaderJob, sql: string): boolean {
  const { work } = job.submit;
  if (work.action === 'batch') {
    if (work.mode !== 'deferred') return work.mode === 'write';
    return work.statements.runs.some((run) => placementOnReader(classify(run.sql)) !== 'reader');
  }
  if (work.action === 'describe') return placementOnReader(classify(sql)) === 'state';
  return placementOnReader(classify(sql)) !== 'reader';
}

/** Whether the request is a read-only batch. A write in such a batch is refused, not redirected. */
export function isReadBatch({ submit: { work } }: ReaderJob): boolean {
  return work.action === 'batch' && work.mode === 'read';
}
