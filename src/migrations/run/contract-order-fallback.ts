import type { CallOptions } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import { type ContractWork, writesRows } from '../../common/migration-rules/index.ts';
import { splitStatements } from '../../common/sql/index.ts';
import type { Migrations } from '../define.ts';
import { dryRunRequest, requestDryRun } from '../inspect/dry-run-request.ts';
import type { SchemaClient } from '../schema-client.ts';
import type { Step } from '../steps.ts';

/* A leader of 0.8.0 lets any migration overtake a contract. Delete this in 0.10.0. */

/**
 * Throws MIGRATION_BLOCKED if the leader would let a migration overtake a contract that may change its rows. The
 * release that upgrades an embedded node meets such a leader. The nearest node is asked instead, which is then its own.
 */
export async function refuseToOvertakeContract(
  client: SchemaClient,
  migrations: Migrations,
  step: Step,
  pending: readonly ContractWork[],
  call: CallOptions,
): Promise<void> {
  const hasWrites = (sql = ''): boolean => splitStatements(sql).some(writesRows);
  const isRisky = pending.some(({ sql, mayLoseRows }) => mayLoseRows.length > 0 || hasWrites(sql));
  if (!isRisky || step.step !== 'sql' || step.kind === 'contract' || !hasWrites(step.sql)) return;
  if ((await client.ask({ op: 'presence' }, call)).followsContracts) return;
  const request = dryRunRequest(migrations, 'without rows');
  const report = await requestDryRun(client.access, request, call);
  const [conflict] = report.migrations.find(({ name }) => name === step.name)?.follows ?? [];
  if (conflict === undefined) return;
  const why = `${step.name} is waiting: ${conflict.why}. Otherwise upgrade the leader first, whose version of Quorate cannot arrange that`;
  throw new QuorateError('MIGRATION_BLOCKED', why);
}
