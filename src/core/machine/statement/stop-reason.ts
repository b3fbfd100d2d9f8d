import type { RequestFailure } from '../messages.ts';
import {
  HANDED_OVER,
  INTERRUPTED,
  NOT_LEADER,
  queryTooLong,
  statementTooLong,
  TIMED_OUT,
  TRANSACTION_TOO_LONG,
} from './failure.ts';

/** Why a running statement must stop. */
export type StopReason =
  | 'interrupt'
  | 'timeout'
  | 'total'
  | 'epoch'
  | 'closed'
  | 'transfer'
  | 'statement'
  | 'default-limit'
  | 'preempted';

/** Returns what the client is told. The two limits are those of the thread, in ms. */
export function failureOfStop(
  stop: StopReason,
  statementMs: number,
  defaultLimitMs: number,
): RequestFailure {
  if (stop === 'timeout') return TIMED_OUT;
  if (stop === 'total') return TRANSACTION_TOO_LONG;
  if (stop === 'epoch') return NOT_LEADER;
  if (stop === 'transfer') return HANDED_OVER;
  if (stop === 'statement') return statementTooLong(statementMs);
  if (stop === 'default-limit') return queryTooLong(defaultLimitMs);
  return INTERRUPTED;
}
