import { QuorateError, type Value } from '../../common/base/index.ts';
import {
  CHANGED_TABLES,
  classify,
  droppedTable,
  isOn,
  quoteIdentifier,
} from '../../common/sql/index.ts';
import type { AdapterConnection } from '../connection/index.ts';

/**
 * SQLite ignores `PRAGMA foreign_keys` inside a transaction, whereas the leader would apply it to DROP TABLE. So an exact
 * connection does not send it. But where SQLite would then delete rows that the program meant to keep, and that release
 * 86e31e1d did keep, the DROP TABLE is refused.
 */
export class IgnoredKeysOff {
  readonly #connection: AdapterConnection;
  /** Whether the open transaction has tried to turn foreign keys off. */
  isWanted = false;

  constructor(connection: AdapterConnection) {
    this.#connection = connection;
  }

  /** Must see every statement. Returns whether it is such a pragma. */
  ignores(sql: string): boolean {
    if (!this.#connection.inTransaction || this.#connection.isAborted) {
      this.isWanted = false;
      return false;
    }
    const { kind, pragma } = classify(sql);
    if (kind !== 'pragma' || pragma?.name !== 'foreign_keys' || pragma.value === undefined)
      return false;
    this.isWanted = !isOn(pragma.value);
    return true;
  }

  /** Throws DROP_CASCADES if a statement drops a table, and would change rows of another. */
  async checkDrop(sql: string): Promise<void> {
    const table = droppedTable(sql);
    if (table === undefined || Number((await this.#rows('PRAGMA foreign_keys'))[0][0]) === 0)
      return;
    for (const [name, probe] of await this.#rows(CHANGED_TABLES, table)) {
      if ((await this.#rows(String(probe))).length === 0) continue;
      throw new QuorateError(
        'DROP_CASCADES',
        `dropping ${table} would delete or change rows of ${name}, because SQLite ignores PRAGMA foreign_keys = OFF inside a transaction. ` +
          `To keep those rows, run that pragma before the transaction or the migrator starts. To apply the foreign key actions, run DELETE FROM ${quoteIdentifier(table)} first`,
        { outcome: 'rolled-back' },
      );
    }
  }

  async #rows(sql: string, ...values: string[]): Promise<Value[][]> {
    return (await this.#connection.arrays(sql, values)).rows;
  }
}
