import { type ChangeOf, changeOf, quoteIdentifier, wordsOf } from '../../../../common/sql/index.ts';
import type { InternalSql } from '../../../engine/index.ts';
import type { ForeignKey } from '../catalog.ts';
import { accessRequests } from '../judgement/compile.ts';
import { LENIENT_REMEDY } from '../query.ts';
import { assigns, readsKey } from './actions.ts';
import { type Drop, NeedsActions } from './function-drops.ts';
import { type Lineage, type Rows, sourcesOf, tablesRead } from './lineage.ts';

/** Stands for the variables of a function, among the tables that hold saved rows. */
const VARIABLES = Symbol('variables');
type Holder = string | typeof VARIABLES;

/**
 * Follows which tables a migration has saved the rows of, and where. Where DROP TABLE always cascades, as on
 * Cloudflare D1, a rebuild of `account` looks like this:
 *
 *     CREATE TABLE saved AS SELECT * FROM booking;
 *     … DROP TABLE account; …
 *     INSERT INTO booking SELECT * FROM saved;
 *
 * Here the DROP keeps the bookings, so the last statement would double them. Names are in lower case.
 */
export class SavedRows {
  readonly #sql: InternalSql;
  readonly #lineage: Lineage;
  readonly #isFunction: boolean;
  readonly #holders = new Map<string, Set<Holder>>();
  /** The saved tables whose rows a DROP has kept, or has deleted if it `acts`. */
  readonly #kept = new Map<string, { drop: Drop; rows: Rows; holders: Set<Holder> }>();
  /** The same for the references that a function's DROP has kept or cleared. */
  readonly #references = new Set<{ drop: Drop; rows: Rows; key: ForeignKey }>();
  /** The DROPs that have kept references which the function then sets from saved values. */
  readonly #restored = new Set<Drop>();
  /** The table into which the latest statements have put saved rows, and its number of rows before them. */
  #refilled: { table: string; drop: Drop; rows: number } | undefined;
  #doubled: { table: string; drop: Drop } | undefined;
  /** The DROP that has kept the rows with which a statement has collided. */
  #collided: Drop | undefined;

  constructor(sql: InternalSql, lineage: Lineage, isFunction: boolean) {
    this.#sql = sql;
    this.#lineage = lineage;
    this.#isFunction = isFunction;
  }

  has(table: string): boolean {
    return this.#holders.has(table);
  }

  /** Notes that the migration may expect a DROP to cascade to `table`. */
  keep(table: string, drop: Drop): void {
    const holders = this.#holders.get(table);
    if (holders === undefined) return;
    this.#kept.set(table, { drop, rows: this.#lineage.of(table), holders: new Set(holders) });
  }

  /** Notes that a function may expect a DROP to clear the references of `key`. */
  keepReferences(key: ForeignKey, drop: Drop): void {
    if (this.has(key.child)) this.#references.add({ drop, rows: this.#lineage.of(key.child), key });
  }

  /** Call this before each statement. */
  prepareFor(statement: string): void {
    const words = wordsOf(statement);
    const change = changeOf(words);
    const sources = sourcesOf(this.#sql, statement, words);
    this.#watchRefill(change.kind === 'insert' ? change.table : undefined, sources);
    this.#lineage.follow(change, sources);
    switch (change.kind) {
      case 'insert':
      case 'create-table':
        this.#save(sources, change.table);
        break;
      case 'other':
        if (this.#isFunction) this.#save(sources, VARIABLES);
        break;
      case 'update':
        this.#watchRestore(statement, change);
        break;
      case 'delete':
        // A DELETE of some rows may or may not make room for the saved ones.
        if (change.where && this.#isFunction) this.#kept.get(change.table)?.holders.clear();
        else this.#kept.delete(change.table);
        break;
      case 'rename-table':
      case 'drop-table': {
        const holders = this.#holders.get(change.table);
        if (holders && change.kind === 'rename-table') this.#holders.set(change.to, holders);
        this.#holders.delete(change.table);
        const kept = this.#kept.get(change.table);
        if (kept && change.kind === 'rename-table') this.#kept.set(change.to, kept);
        // If the kept rows were copied since, they return with a rebuild of their own table.
        if (holders?.size === kept?.holders.size) this.#kept.delete(change.table);
      }
    }
  }

  /** Throws NeedsActions if saved rows or references were put back among those that a DROP has kept. */
  check(): void {
    this.#watchRefill(undefined, []);
    if (this.#doubled) throw new NeedsActions(whyDoubled(this.#doubled), [this.#doubled.drop]);
    if (this.#restored.size > 0)
      throw new NeedsActions('the function restores references after a rebuild', [
        ...this.#restored,
      ]);
  }

  /** The DROP whose kept rows may have made the function fail. */
  get obstacle(): Drop | undefined {
    return this.#collided ?? this.#doubled?.drop;
  }

  /** Returns the cause and the remedy if a unique key has stopped the latest statement from putting saved rows back. */
  adviceOnDuplicate(): string | undefined {
    if (!this.#refilled?.rows) return undefined;
    this.#collided = this.#refilled.drop;
    return whyDoubled(this.#refilled);
  }

  #save(sources: readonly string[], holder: Holder): void {
    for (const source of sources) {
      if (source === holder) continue;
      this.#holders.set(source, (this.#holders.get(source) ?? new Set<Holder>()).add(holder));
    }
  }

  /** Counts a table before and after the statements that put rows back. With OR IGNORE, for example, they add none. */
  #watchRefill(table: string | undefined, sources: readonly string[]): void {
    const kept = table === undefined ? undefined : this.#kept.get(table);
    const isCopy = sources.some((each) => kept?.holders.has(each));
    const refills = isCopy || (kept !== undefined && this.#mayUse(kept.rows, sources));
    const last = this.#refilled;
    if (refills && last?.table === table) return;
    if (last && last.rows > 0 && this.#count(last.table) > last.rows) this.#doubled ??= last;
    this.#refilled = undefined;
    if (!refills || table === undefined || kept === undefined) return;
    const { drop } = kept;
    if (drop.acts) {
      if (isCopy || !drop.refills.has(table)) drop.refills.set(table, isCopy ? 'copy' : 'perhaps');
      return;
    }
    this.#refilled = { table, drop, rows: this.#count(table) };
    // With OR IGNORE nothing is doubled, but the kept rows would hide what the function has left out or changed.
    if (this.#isFunction && this.#refilled.rows > 0) this.#doubled ??= this.#refilled;
  }

  /** Notices an UPDATE that restores references. It may rely on finding them cleared, as with WHERE role IS NULL. */
  #watchRestore(statement: string, { table, where }: ChangeOf<'update'>): void {
    for (const each of this.#references) {
      const { drop, rows, key } = each;
      if (key.child !== table) continue;
      const requests = accessRequests(this.#sql.connection, statement);
      const sources = tablesRead(requests).filter((source) => source !== table);
      if (!assigns(requests, key) || !this.#mayUse(rows, sources)) continue;
      this.#references.delete(each);
      // An UPDATE that overwrites all references without reading them has the same result either way.
      const mayDiffer = where || readsKey(requests, key);
      if (!drop.acts && mayDiffer) this.#restored.add(drop);
      if (drop.acts && !drop.refills.has(table)) drop.refills.set(table, 'perhaps');
    }
  }

  /** Whether a function's statement may have values of `rows`, from its variables or through other tables. */
  #mayUse(rows: Rows, sources: readonly string[]): boolean {
    if (!this.#isFunction) return false;
    return rows.isQueried || sources.some((each) => this.#lineage.of(each).sources.has(rows));
  }

  #count(table: string): number {
    return this.#sql.count(`select count(*) from main.${quoteIdentifier(table)}`);
  }
}

function whyDoubled({ table, drop }: { table: string; drop: Drop }): string {
  return (
    `the migration saves rows of ${table} and puts them back after it has rebuilt ${drop.table}. A rebuild keeps the rows ` +
    `that refer to its table, so they would be there twice: remove the INSERT into ${table}, or, if it adds other rows, ` +
    `put PRAGMA foreign_keys = OFF before the rebuild. ${LENIENT_REMEDY}`
  );
}
