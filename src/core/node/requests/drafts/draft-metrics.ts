import { DecodeError } from '../../../../common/base/index.ts';
import { decodeSteps, SCHEMA_STEP } from '../../../../common/drafts/index.ts';
import { type RequestRecorder, SLOW_MS } from '../../../../common/metrics/index.ts';
import type { DraftWork } from '../../../../common/wire/index.ts';
import type { AnswerSink, RequestResult } from '../../contract.ts';
import type { RequestContext, StartedRequest } from '../request-context.ts';

/** Counts the commit, the conflict or the write lock of a concurrent transaction, if a request was for that. */
export function recordConcurrent(
  { node, activity }: RequestContext,
  { number, request, trail }: StartedRequest,
  result: RequestResult,
  sink: AnswerSink,
): void {
  if (trail?.number !== number) return;
  const { concurrent } = node.options.recorder.requests;
  const isReplay = request.work.action === 'replay';
  if (result.kind === 'failed') {
    if (isReplay) activity.stepsFailed(trail, result.failure);
  } else if (trail.lockReason !== undefined) {
    concurrent.locks[trail.lockReason]++;
    sink.locked?.(trail.lockReason);
  } else if (isReplay) concurrent.commits++;
}

/** Records the new statements of a draft. Its replay is not recorded, so that each statement counts once. */
export function recordSteps(
  recorder: RequestRecorder,
  database: string,
  work: DraftWork,
  ranMs: number,
): void {
  const weight = ranMs < SLOW_MS ? recorder.statements.draw() : 1;
  if (weight === 0) return;
  try {
    const statements = decodeSteps(work.steps).filter(
      ({ sql, shown }, at) => shown === undefined && (at > 0 || sql !== SCHEMA_STEP.sql),
    );
    recorder.statements.record({ database, statements, weight, ranMs });
  } catch (error) {
    // The request has failed for the same reason.
    if (!(error instanceof DecodeError)) throw error;
  }
}
