import { QuorateError, type Value } from '../../../common/base/index.ts';
import { changeOf, givenColumns, quoteIdentifier, wordsOf } from '../../../common/sql/index.ts';
import type { InternalSql } from '../../engine/index.ts';
import { type Catalog, readCatalog } from './catalog.ts';
import { NO_CASCADES } from './safety.ts';

/** Rows of `child` refer to the missing row of `parent` whose column `key` had the value `id`. */
interface Reference {
  readonly child: string;
  readonly parent: string;
  readonly key: string;
  readonly id: Value;
}

/**
 * Guards the statements for which Quorate has turned foreign keys off unasked. There a DELETE leaves the referring rows, and
 * SQLite may give the id to the next new row, which hides the violation from the check at the end.
 */
export class ReusedIds {
  readonly #sql: InternalSql;
  readonly #isNeeded: boolean;
  /** The tables whose deleted rows may still be referred to. */
  readonly #purged = new Set<string>();
  #known: { readonly version: number; readonly catalog: Catalog } | undefined;

  constructor(sql: InternalSql) {
    this.#sql = sql;
    this.#isNeeded = sql.count('PRAGMA foreign_keys') === 0;
  }

  /** Runs one statement with `execute`. Throws FK_VIOLATION. */
  follow(statement: string, execute: () => void): void {
    // Triggers of an INSERT may add references, so read them first.
    const references = this.#isNeeded ? this.#referencesAtRisk(statement) : [];
    execute();
    for (const { child, parent, key, id } of references) {
      const row = `select 1 from main.${quoteIdentifier(parent)} where ${quoteIdentifier(key)} = ?1`;
      if (!this.#sql.has(row, id)) continue;
      throw new QuorateError(
        'FK_VIOLATION',
        `a new row of ${parent} would get the id ${id} of a deleted one, to which rows of ${child} still refer. ` +
          `If that is intended, give the id in the INSERT. ${NO_CASCADES}`,
      );
    }
  }

  /** For an INSERT whose ids SQLite chooses, returns each foreign key's lowest reference beyond the table's last row. */
  #referencesAtRisk(statement: string): Reference[] {
    const change = changeOf(wordsOf(statement));
    if (change.kind === 'delete') this.#purged.add(change.table);
    if (change.kind !== 'insert' || !this.#purged.has(change.table)) return [];
    const parent = change.table;
    const { tables, foreignKeys } = this.#currentCatalog();
    const table = tables.get(parent);
    if (table?.rowid !== 'column') return [];
    const [key] = table.primaryKey;
    if (givenColumns(statement, table.columns.keys()).includes(key)) return [];
    const last = `select ifnull(max(${quoteIdentifier(key)}), 0) from main.${quoteIdentifier(parent)}`;
    const references = foreignKeys
      .filter((each) => each.parent === parent && each.to.join() === key)
      .flatMap(({ child, from }) => {
        const value = `cast(${quoteIdentifier(from[0])} as integer)`;
        const [[id]] = this.#sql.rows(
          `select min(${value}) from main.${quoteIdentifier(child)} where ${value} > (${last})`,
        );
        return id === null ? [] : { child, parent, key, id };
      });
    if (references.length === 0) this.#purged.delete(parent);
    return references;
  }

  /** A seed may have thousands of statements. */
  #currentCatalog(): Catalog {
    const version = this.#sql.count('PRAGMA schema_version');
    if (this.#known?.version !== version)
      this.#known = { version, catalog: readCatalog(this.#sql, new Set()) };
    return this.#known.catalog;
  }
}
