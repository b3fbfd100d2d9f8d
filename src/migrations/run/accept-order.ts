import type { CallOptions } from '../../client/index.ts';
import type { Migrations } from '../define.ts';
import { judgeOrder } from '../inspect/merged-order.ts';
import { asOperator, operate } from '../operate.ts';
import type { Instance } from './reconciliation.ts';

const PROVED = 'the migrations touch different tables, and both orders give the same schema';

/**
 * Throws MIGRATION_OUT_OF_ORDER or SCHEMA_DIVERGED unless the list `before` may become `recorded`, which has the order of
 * the database's history. Stores the proof, if one was needed. Throws QuorateError.
 */
export async function acceptOrder(
  { client, participant }: Pick<Instance, 'client' | 'participant'>,
  before: Migrations,
  recorded: Migrations,
  call: CallOptions,
): Promise<void> {
  if (recorded === before || recorded.swaps.length === 0) return;
  const observer = client.access.observer();
  asOperator(observer);
  try {
    const { refusal, proof: value } = await judgeOrder(observer, before, recorded, call);
    if (refusal !== undefined) throw refusal;
    if (value === undefined) return;
    const decision = { namespace: recorded.namespace, value, by: participant.id, reason: PROVED };
    await operate(observer, { action: 'accept-order', ...decision }, call);
  } finally {
    await observer.close();
  }
}
