import {
  type ContractWork,
  earlierContracts,
  isApplied,
  olderParticipants,
  rowConflict,
  type SchemaState,
} from '../../../../common/migration-rules/index.ts';
import { type MigrationContext, tablesAtRisk } from '../../../schema/index.ts';
import { BreaksOlderCode } from './migration-failures.ts';

/**
 * Returns the check that makes a migration wait for a pending contract which could undo its writes; undefined if there is
 * none. `sent` are the contracts that the client has sent. A database whose template has let the migration go first does so too.
 */
export function contractsFirst(
  { store, program, entry }: MigrationContext,
  sent: readonly ContractWork[],
  templates: readonly SchemaState[],
): MigrationContext['onWrites'] {
  const earlier = earlierContracts(program, store.state(), entry.name);
  const contracts = sent.filter(
    ({ name }) => earlier.has(name) && templates.every((state) => isApplied(program, state, name)),
  );
  if (contracts.length === 0) return undefined;
  return (sql, written) => {
    for (const contract of contracts) {
      const tables = tablesAtRisk(sql, contract, written);
      const declared = program.entry(contract.name);
      if (tables.length === 0 || declared === undefined) continue;
      const older = olderParticipants(store.situation(), declared).map(({ manifest }) => manifest);
      const conflict = rowConflict(entry.name, contract, tables);
      throw new BreaksOlderCode(entry.name, { ...conflict, manifests: [...new Set(older)] });
    }
  };
}
