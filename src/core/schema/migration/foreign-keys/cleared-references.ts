import { QuorateError } from '../../../../common/base/index.ts';
import { quoteIdentifier } from '../../../../common/sql/index.ts';
import { type InternalSql, orSqlError } from '../../../engine/index.ts';
import type { ForeignKey } from '../catalog.ts';
import { assigns, isClearedSql, type Loss, type Writes } from './actions.ts';

/**
 * Notices references that SET NULL or SET DEFAULT clears, which changes no table's row count. They are counted before
 * the first statement that can clear them, and at the end.
 */
export class ClearedReferences {
  readonly #sql: InternalSql;
  readonly #isGuarded: (key: ForeignKey) => boolean;
  /** By the query that counts the references. `isAssigned`: the migration has since set the columns itself. */
  readonly #counted = new Map<string, { loss: Loss; before: number; isAssigned: boolean }>();
  readonly #seen = new WeakSet<Loss>();

  constructor(sql: InternalSql, isGuarded: (key: ForeignKey) => boolean) {
    this.#sql = sql;
    this.#isGuarded = isGuarded;
  }

  /** Call this before each statement that can change rows. `isEnforced`: it runs with foreign keys on. */
  prepareFor(writes: () => Writes, isEnforced: boolean): void {
    if (!isEnforced && this.#counted.size === 0) return;
    const sql = this.#sql;
    const { own, losses } = writes();
    for (const loss of isEnforced ? losses : []) {
      if (this.#seen.has(loss)) continue;
      this.#seen.add(loss);
      if (loss.action === 'CASCADE' || !this.#isGuarded(loss.key)) continue;
      const query = `select count(*) from main.${quoteIdentifier(loss.key.child)} as child
        where not (${isClearedSql(sql, loss, 'child')})`;
      if (this.#counted.has(query)) continue;
      this.#counted.set(query, { loss, before: sql.count(query), isAssigned: false });
    }
    for (const each of this.#counted.values()) each.isAssigned ||= assigns(own, each.loss.key);
  }

  /** Throws ROWCOUNT_TRIPWIRE. */
  check(remedy: (loss: Loss) => string): void {
    for (const [query, { loss, before, isAssigned }] of this.#counted) {
      if (isAssigned) continue;
      // The query fails if the migration has dropped the column.
      const after = orSqlError(() => this.#sql.count(query));
      if (typeof after !== 'number' || after >= before) continue;
      const { child, from, writtenParent } = loss.key;
      const why =
        `ON ${loss.event} ${loss.action} would reduce the rows in which ${child}.${from.join(', ')} refers to ` +
        `${writtenParent} from ${before} to ${after}: ${remedy(loss)}`;
      throw new QuorateError('ROWCOUNT_TRIPWIRE', why);
    }
  }
}
