import { QuorateError } from '../../../../common/base/index.ts';
import { mayLose } from '../../../../common/migration-rules/index.ts';
import {
  type Change,
  plainIdentifier,
  quoteIdentifier,
  type Word,
} from '../../../../common/sql/index.ts';
import { type InternalSql, orSqlError } from '../../../engine/index.ts';
import type { ForeignKey } from '../catalog.ts';
import { accessRequests } from '../judgement/compile.ts';
import { RERECORD_REMEDY } from '../query.ts';
import { assigns, type Loss } from './actions.ts';
import type { Lineage, Rows } from './lineage.ts';

/** One statement of a migration. */
export interface ParsedStatement {
  readonly text: string;
  readonly words: readonly Word[];
  readonly change: Change;
  /** The tables whose values it selects. */
  readonly selected: readonly Rows[];
}

/** How the migration runs. */
export interface DropContext {
  readonly sql: InternalSql;
  readonly lineage: Lineage;
  readonly isFunction: boolean;
  /** Whether it begins with foreign keys on, so that plain SQLite would let its DROPs act. */
  readonly beginsOn: boolean;
  readonly mayLoseRows: readonly string[];
}

/**
 * The referring rows that an action would have hit, had a DROP TABLE not left it out. The migration is refused if it may
 * have been written for that action. Where DROP TABLE always cascades, as on Cloudflare D1, a rebuild looks like this,
 * and its last statement would double the bookings:
 *
 *     CREATE TABLE saved AS SELECT * FROM booking;
 *     … DROP TABLE account; …
 *     INSERT INTO booking SELECT * FROM saved;
 */
export class KeptRows {
  readonly #context: DropContext;
  readonly #loss: Loss;
  readonly #dropped: Rows;
  /** The actions that the DROP itself would have started. */
  readonly #direct: readonly Loss[];
  readonly #rows: Rows;
  /** Their table, and the tables that they have been copied to since the DROP. */
  readonly #holders: Set<Rows>;
  /** The copies that were made before the DROP. */
  readonly #saved: readonly Rows[];
  /** Whether a function has read them before the DROP, and so may have them in its variables. */
  readonly #mayBeInVariables: boolean;
  /** With this many rows, their table would pass the check for lost rows even if the DROP had cascaded. */
  readonly #refilledAt: number;
  /** Whether a statement since the DROP has named their table, and so may have seen them. */
  #isUsed = false;
  #putBack: QuorateError | undefined;

  /** Call this before the DROP of the table `dropped`. `loss` is one of its `hits`, which are all that it leaves out. */
  constructor(context: DropContext, dropped: Rows, loss: Loss, hits: readonly Loss[]) {
    const { sql, lineage, isFunction, mayLoseRows } = context;
    const { child } = loss.key;
    this.#context = context;
    this.#loss = loss;
    this.#dropped = dropped;
    this.#direct = hits.filter(({ key }) => key.parent === dropped.name);
    this.#rows = lineage.of(child);
    this.#holders = new Set([this.#rows]);
    this.#saved = lineage.copiesOf(this.#rows);
    this.#mayBeInVariables = isFunction && this.#rows.isRead === true;
    const mayRefill = context.beginsOn && loss.action === 'CASCADE';
    this.#refilledAt = mayRefill
      ? count(sql, child) +
        (mayLose(mayLoseRows, child) ? 1 : count(sql, child, referring(loss.key)))
      : Number.POSITIVE_INFINITY;
  }

  /** Whether the migration has emptied or dropped every table that had them. */
  get #isCleared(): boolean {
    return this.#holders.size === 0;
  }

  /** Call this before each later statement. Throws MIGRATION_FAILED if it may put the rows or their references back. */
  prepareFor(statement: ParsedStatement): void {
    const { change, selected, words } = statement;
    if (this.#isCleared) return;
    const target = 'table' in change ? this.#context.lineage.of(change.table) : undefined;
    if (change.kind === 'drop-table' || (change.kind === 'delete' && !change.where)) {
      if (target !== undefined) this.#holders.delete(target);
      return;
    }
    this.#isUsed ||= words.some(({ text }) => text === this.#rows.name);
    if (target === undefined) return;
    const copiesThem = selected.some((each) => this.#holders.has(each));
    if (copiesThem && (change.kind === 'insert' || change.kind === 'create-table'))
      this.#holders.add(target);
    if (!this.#holders.has(target) || !this.#mayPutBack(statement, copiesThem)) return;
    this.#putBack = new QuorateError('MIGRATION_FAILED', this.#putBackText());
    throw this.#putBack;
  }

  /** Returns cause and remedy if an INSERT into `table` may have failed because of these rows. */
  adviceOnDuplicate(table: Rows): string | undefined {
    const mayCollide = Number.isFinite(this.#refilledAt) && this.#holders.has(table);
    return mayCollide ? this.#refillText() : undefined;
  }

  /** Call this after the last statement. Throws MIGRATION_FAILED. */
  check(): void {
    // A function may have caught this error.
    if (this.#putBack !== undefined) throw this.#putBack;
    const why = this.#whyUnclear();
    if (why !== undefined) throw new QuorateError('MIGRATION_FAILED', why);
  }

  #mayPutBack({ text, change, selected }: ParsedStatement, copiesThem: boolean): boolean {
    const { key, action } = this.#loss;
    if (action !== 'CASCADE') {
      if (change.kind !== 'update' || !this.#mayBeInVariables) return false;
      const requests = accessRequests(this.#context.sql.connection, text);
      return assigns(requests, { ...key, child: change.table });
    }
    if (change.kind !== 'insert' && change.kind !== 'create-table') return false;
    // A seed may read the rebuilt parent, even if that has a column which was computed from these rows.
    const isSaved = (rows: Rows): boolean =>
      rows.name !== this.#dropped.name &&
      this.#saved.some(
        (copy) => rows === copy || (rows.sources.has(copy) && !this.#holders.has(rows)),
      );
    return selected.some(isSaved) || (this.#mayBeInVariables && !copiesThem);
  }

  #whyUnclear(): string | undefined {
    const { sql, beginsOn } = this.#context;
    // The action would have made no difference.
    if (!beginsOn || (this.#isCleared && !this.#isUsed)) return undefined;
    if (!this.#dropped.isRebuilt) {
      const { name } = this.#dropped;
      return `the migration reads ${name} and drops it, but no copy of its rows takes that name, so it is unclear what should happen to the rows of ${this.#loss.key.child} that depend on them. ${this.#choice()}`;
    }
    if (!Number.isFinite(this.#refilledAt)) return undefined;
    const tables = [...this.#holders].filter(
      (each) => each === this.#rows || each.name === this.#loss.key.child,
    );
    const isRefilled = tables.some(({ name }) => count(sql, name) >= this.#refilledAt);
    return isRefilled ? this.#refillText() : undefined;
  }

  #refillText(): string {
    return `the migration rebuilds ${this.#dropped.name} and then fills ${this.#loss.key.child}, which still has its old rows. ${this.#choice()}`;
  }

  #putBackText(): string {
    const { key, action } = this.#loss;
    const start = `the migration reads ${key.child} before it drops ${this.#dropped.name}`;
    if (action !== 'CASCADE')
      return `${start}, and then sets ${key.from.join(', ')}, which the DROP has not cleared. ${this.#choice()}`;
    return (
      `${start}, and then inserts rows into it. The DROP has kept its rows, so they could be there twice: remove the INSERT into ` +
      `${key.child}, or, if it adds other rows, put PRAGMA foreign_keys = OFF before the DROP. To keep only the rows that it inserts, ` +
      `put DELETE FROM ${key.child} before the DROP. ${RERECORD_REMEDY}`
    );
  }

  /** Advising a DELETE from the dropped table would be shorter, but that fires its triggers, which a DROP does not. */
  #choice(): string {
    const statements = this.#direct.map(actionSql).join('; ');
    return `To leave ${this.#loss.key.child} as it is, put PRAGMA foreign_keys = OFF before the DROP. To do what ON DELETE would, put this just before the DROP: ${statements}. ${RERECORD_REMEDY}`;
  }
}

/** Returns a statement that does to all referring rows what the action would. Without the parent, no default is valid but NULL. */
function actionSql({ key, action }: Loss): string {
  const table = plainIdentifier(key.child);
  const columns = key.from.map(plainIdentifier);
  const where = `WHERE ${columns.map((column) => `${column} IS NOT NULL`).join(' AND ')}`;
  if (action === 'CASCADE') return `DELETE FROM ${table} ${where}`;
  return `UPDATE ${table} SET ${columns.map((column) => `${column} = NULL`).join(', ')} ${where}`;
}

/** Whether any row refers to a parent through this key. */
export function isInUse(sql: InternalSql, key: ForeignKey): boolean {
  return sql.has(
    `select 1 from main.${quoteIdentifier(key.child)} where ${referring(key)} limit 1`,
  );
}

function referring({ from }: ForeignKey): string {
  return from.map((column) => `${quoteIdentifier(column)} is not null`).join(' and ');
}

/** Returns 0 if no table has this name any more. */
function count(sql: InternalSql, table: string, condition = 'true'): number {
  const query = `select count(*) from main.${quoteIdentifier(table)} where ${condition}`;
  const rows = orSqlError(() => sql.count(query));
  return typeof rows === 'number' ? rows : 0;
}
