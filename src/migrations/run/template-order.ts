import type { CallOptions } from '../../client/index.ts';
import type { Migrations, RecordedMigration } from '../define.ts';
import { asOperator } from '../operate.ts';
import { acceptPastOrder } from '../past-order.ts';
import { historyOf } from '../recorded.ts';
import type { Instance } from './reconciliation.ts';

/**
 * Returns a list in the order in which a template has applied it, so that a new tenant gets the template's schema after
 * a hot-fix too. A database that has already applied another order keeps it. Throws QuorateError.
 */
export async function inTemplateOrder(
  { client, participant }: Pick<Instance, 'client' | 'participant'>,
  templateName: string,
  list: Migrations,
  call: CallOptions,
): Promise<Migrations> {
  const template = client.access.observer(templateName);
  const tenant = client.access.observer();
  asOperator(template);
  asOperator(tenant);
  try {
    const history = await historyOf(template, list.namespace, 0, call);
    const ordered = list.inOrderOf(history);
    if (ordered === list) return list;
    const applied = numberedNames(history);
    const own = numberedNames(await historyOf(tenant, list.namespace, 0, call));
    if (own.some((name, i) => name !== applied[i])) return list;
    const decided = { by: participant.id, reason: `the template ${templateName} has this order` };
    await acceptPastOrder(tenant, ordered, applied, decided, call);
    return ordered;
  } finally {
    await template.close();
    await tenant.close();
  }
}

function numberedNames(history: readonly RecordedMigration[]): string[] {
  return history.flatMap(({ name, version }) => (version > 0 ? name : []));
}
