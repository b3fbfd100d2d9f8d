import type { LogIndex } from '../../../common/base/index.ts';
import type { SqlAnswer } from '../../machine/index.ts';
import type { NodeRequest, RequestFailure } from '../contract.ts';
import * as failures from './failures.ts';
import type { RequestContext } from './request-context.ts';
import type { OutcomeAfterLoss } from './seal-tracker.ts';

/** A request that has run to its end, but whose answers the gate could not release. */
export interface LostRequest {
  readonly request: NodeRequest;
  readonly done: boolean;
  readonly deadline: number;
  readonly arrivalIndex: LogIndex;
  release(answer: SqlAnswer, index: LogIndex): void;
  fail(reason: RequestFailure): void;
}

/** Answers a request by what the commit index says of its last write (M1); `written` undefined = it wrote nothing. */
export function settleLoss(
  context: RequestContext,
  lost: LostRequest,
  answers: readonly SqlAnswer[],
  written: OutcomeAfterLoss | undefined,
): void {
  if (lost.done) return;
  switch (written?.state) {
    case undefined:
      lost.fail(failures.LEADERSHIP_LOST);
      return;
    case 'published':
      for (const answer of answers) lost.release(answer, written.index);
      return;
    case 'dropped':
      lost.fail(
        isCutShort(context, lost, answers) ? failures.SCRIPT_CUT_SHORT : failures.LEADERSHIP_LOST,
      );
      return;
    case 'unknown':
      lost.fail(failures.OUTCOME_UNKNOWN);
      return;
    case 'undecided': {
      const own = lost.request.timeoutMs > 0 ? lost.deadline : Number.POSITIVE_INFINITY;
      const last = context.clock.now() + 2 * context.node.timers.electionTimeoutMs;
      // The timeout races with the outcome. Whichever comes second has no effect, since the request is done.
      context.at(Math.min(last, own), () => lost.fail(failures.OUTCOME_UNKNOWN));
      written.query.ask((outcome) => settleLoss(context, lost, answers, outcome));
    }
  }
}

/** Whether the request is a script whose earlier statements may have been committed on their own. */
function isCutShort(
  { node }: RequestContext,
  { request, arrivalIndex }: LostRequest,
  answers: readonly SqlAnswer[],
): boolean {
  const observed = answers.at(-1)?.observed;
  if (request.work.action !== 'script' || observed?.kind !== 'speculative') return false;
  return node.seals.appendedSince(observed.epoch, observed.database, arrivalIndex);
}
