import { QuorateError } from '../../../common/base/index.ts';
import {
  type ContractWork,
  type DryRunRequest,
  earlierContracts,
  type MigrationDryRun,
  type RowConflict,
  rowConflict,
} from '../../../common/migration-rules/index.ts';
import type { InternalSql } from '../../engine/index.ts';
import { tablesAtRisk, tablesChangedBy, tablesWrittenBy } from './checks/contract-rows.ts';
import type { SchemaStore } from './store.ts';

/** A migration, the contracts that it may have to follow, and the tables that it has written so far. */
interface Running {
  readonly name: string;
  readonly earlier: readonly ContractWork[];
  readonly written: Set<string>;
}

/**
 * Finds out which migrations of a dry run will have to wait for a contract. The dry run usually applies that contract
 * first, whereas the real one may still be waiting for older instances.
 */
export class DryRunContracts {
  readonly #request: DryRunRequest;
  readonly #tried: ReadonlyMap<string, MigrationDryRun>;
  /** The tables whose rows each contract may change, as compiled for the schema that it has found. */
  readonly #changed = new Map<string, ReadonlySet<string>>();
  #running: Running = { name: '', earlier: [], written: new Set<string>() };

  constructor(request: DryRunRequest, tried: ReadonlyMap<string, MigrationDryRun>) {
    this.#request = request;
    this.#tried = tried;
  }

  /** Call this before each migration. */
  prepareFor(store: SchemaStore, name: string): void {
    const { manifest, contracts, fromScratch } = this.#request;
    // From scratch, no older release keeps a contract waiting.
    if (contracts.length === 0 || fromScratch) return;
    const contract = contracts.find((each) => each.name === name);
    if (contract !== undefined) this.#changed.set(name, tablesChangedBy(store.sql, contract));
    const state = store.state();
    const before = Object.entries(state.contracts).filter(([each]) => !this.#tried.has(each));
    const names = earlierContracts(
      manifest,
      { ...state, contracts: Object.fromEntries(before) },
      name,
    );
    const earlier = contracts.filter((each) => names.has(each.name));
    this.#running = { name, earlier, written: new Set() };
  }

  /** Call this before each statement. */
  inspect({ connection }: InternalSql, statement: string): void {
    const { earlier, written } = this.#running;
    if (earlier.length === 0) return;
    for (const table of tablesWrittenBy(connection, statement)) written.add(table);
  }

  /**
   * Returns the contracts that the migration must follow; undefined = none. Throws MIGRATION_FAILED if stopping the older
   * instances would not end that wait.
   */
  conflicts(sql: InternalSql): RowConflict[] | undefined {
    const { name, earlier, written } = this.#running;
    if (written.size === 0) return undefined;
    const found = earlier.flatMap((contract) => {
      const changed = this.#changed.get(contract.name);
      const now = tablesAtRisk(sql, contract, [...written]);
      const tables = [...written].filter((table) => now.includes(table) || changed?.has(table));
      if (tables.length === 0) return [];
      const conflict = rowConflict(name, contract, tables);
      if (!this.#request.withoutRows) this.#refuseLongWait(name, contract, conflict);
      return conflict;
    });
    return found.length === 0 ? undefined : found;
  }

  #refuseLongWait(name: string, contract: ContractWork, { why }: RowConflict): void {
    const { outcome, message } = this.#tried.get(contract.name) ?? {};
    if (outcome === 'failed')
      throw new QuorateError('MIGRATION_FAILED', `${name}: ${why}. The contract fails: ${message}`);
    // SQL that was not sent is that of a contract which this database does not get yet, as its template lacks it.
    if (contract.soaks && (outcome === 'applied' || contract.sql === undefined))
      throw new QuorateError('MIGRATION_FAILED', `${name}: ${why}. Otherwise remove its soakMs`);
  }
}
