import { mayLose } from '../../../../common/migration-rules/index.ts';
import { changeOf, quoteIdentifier, wordsOf } from '../../../../common/sql/index.ts';
import { type InternalSql, orSqlError } from '../../../engine/index.ts';
import type { ForeignKey } from '../catalog.ts';
import { LENIENT_REMEDY } from '../query.ts';
import { type Drop, KEEP_REFERRING, NeedsActions, referringRows } from './function-drops.ts';
import type { Lineage, Rows } from './lineage.ts';

interface Kept {
  readonly drop: Drop;
  readonly table: string;
  readonly rows: Rows;
  /** With this many rows, the table would pass the check for lost rows even if the DROP had cascaded. */
  readonly refilledAt: number;
}

/**
 * Notices a migration that may expect a rebuild to empty a referring table, as it did in version 0.4.0:
 *
 *     … DROP TABLE account; …
 *     INSERT INTO balance SELECT id, 0 FROM account;
 *
 * A seed has the same statements. But if it adds fewer rows than the cascade deletes, 0.4.0 has refused it
 * without `mayLoseRows`, so it cannot rely on the cascade.
 */
export class RefilledTables {
  readonly #sql: InternalSql;
  readonly #lineage: Lineage;
  readonly #mayLoseRows: readonly string[];
  readonly #kept: Kept[] = [];

  constructor(sql: InternalSql, lineage: Lineage, mayLoseRows: readonly string[]) {
    this.#sql = sql;
    this.#lineage = lineage;
    this.#mayLoseRows = mayLoseRows;
  }

  /** Call this before a DROP that leaves out the cascade of `key`. */
  watch(drop: Drop, key: ForeignKey): void {
    const { child: table } = key;
    const referring = this.#sql.count(`select count(*) from (${referringRows(key)})`);
    if (referring === 0) return;
    const refilledAt = this.#count(table) + (mayLose(this.#mayLoseRows, table) ? 1 : referring);
    this.#kept.push({ drop, table, rows: this.#lineage.of(table), refilledAt });
  }

  /** Call this if a unique key has stopped a statement. Returns the error if it has inserted among kept rows. */
  collisionOf(statement: string): NeedsActions | undefined {
    const change = changeOf(wordsOf(statement));
    if (change.kind !== 'insert') return undefined;
    const kept = this.#kept.filter(
      ({ rows }) => rows === this.#lineage.of(change.table) && !rows.isRemoved,
    );
    return kept.length > 0 ? refusalOf(kept) : undefined;
  }

  /** Call this after the last statement. Throws NeedsActions. */
  check(): void {
    const refilled = this.#kept.filter(({ table, rows, refilledAt }) => {
      if (rows.isRemoved && !rows.isRebuilt) return false;
      const names = new Set([table, this.#lineage.nameOf(rows) ?? table]);
      return [...names].some((name) => this.#count(name) >= refilledAt);
    });
    if (refilled.length > 0) throw refusalOf(refilled);
  }

  /** Returns 0 if no table has this name any more. */
  #count(table: string): number {
    const query = `select count(*) from main.${quoteIdentifier(table)}`;
    const count = orSqlError(() => this.#sql.count(query));
    return typeof count === 'number' ? count : 0;
  }
}

function refusalOf(refilled: readonly Kept[]): NeedsActions {
  const [{ table, drop }] = refilled;
  const why =
    `the migration rebuilds ${drop.table} and then fills ${table}, which still has its old rows. ${KEEP_REFERRING}. ` +
    `To replace them, put DELETE FROM ${table} before the DROP. ${LENIENT_REMEDY}`;
  return new NeedsActions(
    why,
    refilled.map((each) => each.drop),
  );
}
