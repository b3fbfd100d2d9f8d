import {
  type ContractWork,
  earlierContracts,
  isApplied,
  olderParticipants,
  rowConflict,
  type SchemaState,
} from '../../../../common/migration-rules/index.ts';
import {
  type CreateCheck,
  type RunningMigration,
  tablesAtRisk,
  tablesWrittenBy,
} from '../../../schema/index.ts';
import { BreaksOlderCode } from './migration-failures.ts';

/**
 * Returns the check that makes a migration wait for a pending contract which could undo its writes. `sent` are the contracts
 * that the client has sent. A database whose template has let the migration go first does so too.
 */
export function contractsFirst(
  sent: readonly ContractWork[],
  templates: readonly SchemaState[],
): CreateCheck<RunningMigration> {
  return ({ sql, name: migration, context: { store, program } }) => {
    if (sent.length === 0) return undefined;
    const earlier = earlierContracts(program, store.state(), migration);
    const contracts = sent.filter(
      ({ name }) =>
        earlier.has(name) && templates.every((state) => isApplied(program, state, name)),
    );
    if (contracts.length === 0) return undefined;
    const written = new Set<string>();
    const waitFor = (contract: ContractWork): void => {
      const tables = tablesAtRisk(sql, contract, [...written]);
      const declared = program.entry(contract.name);
      if (tables.length === 0 || declared === undefined) return;
      const older = olderParticipants(store.situation(), declared).map(({ manifest }) => manifest);
      const conflict = rowConflict(migration, contract, tables);
      throw new BreaksOlderCode(migration, { ...conflict, manifests: [...new Set(older)] });
    };
    return {
      prepareFor(statement) {
        for (const table of tablesWrittenBy(sql.connection, statement)) written.add(table);
      },
      check() {
        if (written.size > 0) contracts.forEach(waitFor);
      },
    };
  };
}
