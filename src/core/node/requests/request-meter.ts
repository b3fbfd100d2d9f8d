import { type RequestRecorder, SLOW_MS } from '../../../common/metrics/index.ts';
import { isStatisticsWork } from '../../../common/wire/index.ts';
import type { NodeRequest, RequestResult } from '../contract.ts';

/** What one request has done and where its time went, for the metrics. Moments are readings of the clock, in ms. */
export class RequestMeter {
  arrivedAt = 0;
  /** When it last began to run, on any thread; infinite if it never did. */
  sentAt = Number.POSITIVE_INFINITY;
  /** When its last answer reached the output gate; undefined = it ends without passing the gate. */
  answeredAt: number | undefined;
  /** How much of the time between those two it has waited for the write lock. */
  waitedMs = 0;
  /** Describes the transaction that it has waited for in vain; '' = there is none, or it is unknown. */
  holder = '';
  /** True once the gate has released an answer whose write is committed. */
  wrote = false;

  /** Adds a request that has ended `now` to the metrics. `result` undefined = the caller is gone. */
  record(
    recorder: RequestRecorder,
    { database, work, consistency, minimumIndex }: NodeRequest,
    result: RequestResult | undefined,
    now: number,
  ): void {
    if (isStatisticsWork(work)) return;
    const tookMs = now - this.arrivedAt;
    // Skip the latency of reads that deliberately wait for a future entry: it says nothing about read speed.
    const isLongPoll = consistency === 'local' && minimumIndex > 0;
    if (result?.kind === 'failed') recorder.failed(result.failure.code);
    else if (isLongPoll) return;
    else if (result !== undefined && this.wrote) recorder.commits.record(tookMs);
    else if (result?.kind === 'done' && !result.inTransaction) recorder.reads.record(tookMs);
    const isSql =
      work.action === 'batch' || work.action === 'statement' || work.action === 'script';
    const spentMs = (this.answeredAt ?? now) - this.sentAt;
    if (!isSql || isLongPoll || spentMs < 0) return;
    const { waitedMs } = this;
    const ranMs = Math.max(0, spentMs - waitedMs);
    const weight = ranMs + waitedMs < SLOW_MS ? recorder.statements.draw() : 1;
    if (weight === 0) return;
    const statements = work.action === 'batch' ? work.statements.runs : [work];
    recorder.statements.record({ database, statements, weight, ranMs, waitedMs });
  }
}
