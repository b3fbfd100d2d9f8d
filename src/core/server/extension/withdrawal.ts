import { failure, limitNamed, type RequestFailure } from '../../../common/base/index.ts';
import type { ExtensionCall } from './extension-call.ts';

/** Cancels the newest request first: otherwise the end of one would start the next one of its stream. */
export function withdrawAll(calls: readonly ExtensionCall[], reason: RequestFailure): void {
  for (const call of calls.toSorted((a, b) => b.arrival - a.arrival)) call.withdraw(reason);
}

/**
 * Cancels the queries that have sent no rows yet, which the client can repeat. Credits do not hold them back, because
 * the first batches of a query need none, and a batch can be as large as a row.
 */
export function withdrawUnstartedReads(calls: readonly ExtensionCall[], limitBytes: number): void {
  const reads = calls.filter((call) => call.work !== undefined && !call.hasRows && !call.mayWrite);
  const message =
    `the unread results on this connection exceed ${limitBytes} bytes (${limitNamed('statementMemoryBytes')}): ` +
    'run fewer large queries at a time, or raise the limit';
  withdrawAll(reads, failure('TOO_MANY_REQUESTS', message));
}
