import type { AnyDatabase, CallOptions } from '../client/index.ts';
import type { Migrations } from './define.ts';
import { acceptanceOf } from './inspect/merged-order.ts';
import { type Decision, operate } from './operate.ts';

/**
 * Accepts the order of a list among the migrations that another tool or a template has `applied`, since the application
 * already runs on its result. A migration that is pending there is still to be judged. Throws QuorateError.
 */
export async function acceptPastOrder(
  database: AnyDatabase,
  list: Migrations,
  applied: readonly string[],
  decided: Pick<Decision, 'by' | 'reason'>,
  call?: CallOptions,
): Promise<void> {
  const past = list.swaps.filter(([overtaken]) => applied.includes(overtaken));
  if (past.length === 0) return;
  const decision = { namespace: list.namespace, value: acceptanceOf(list, past), ...decided };
  await operate(database, { action: 'accept-order', ...decision }, call);
}
