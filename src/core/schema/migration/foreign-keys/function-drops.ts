import { QuorateError } from '../../../../common/base/index.ts';
import { RESERVED_PREFIX } from '../../../../common/migration-rules/index.ts';
import { foldCase, quoteIdentifier } from '../../../../common/sql/index.ts';
import { type InternalSql, orSqlError } from '../../../engine/index.ts';
import type { Catalog, ForeignKey } from '../catalog.ts';
import type { NewNames } from '../table-tracker.ts';
import { executePrivileged, type Loss } from './actions.ts';

/** One DROP TABLE. `id` names it in each run of a function: `role:2` is the second DROP of a table called role. */
export interface Drop {
  readonly table: string;
  readonly id: string;
}

/** Thrown if a migration turns out to rely on the ON DELETE actions of `drops`. A function then runs again. */
export class NeedsActions extends QuorateError {
  readonly drops: readonly string[];

  constructor(why: string, drops: readonly Drop[]) {
    super('MIGRATION_FAILED', why);
    this.drops = drops.map(({ id }) => id);
  }
}

interface OpenDrop extends Drop {
  /** The actions of the keys that referred to rows of the table. */
  readonly losses: readonly Loss[];
  /** If the DROP has acted: queries for the referring rows that are no longer as they were before it. */
  readonly missing?: ReadonlyMap<string, string>;
}

/** Follows the DROPs that look like part of a rebuild. Only the end of a function shows whether they were. */
export class FunctionDrops {
  readonly #sql: InternalSql;
  readonly #before: Catalog;
  readonly #acting: readonly string[];
  readonly #counts = new Map<string, number>();
  readonly #open: OpenDrop[] = [];

  /** `acting` has the DROPs whose actions an earlier run has turned out to need. */
  constructor(sql: InternalSql, before: Catalog, acting: readonly string[] = []) {
    this.#sql = sql;
    this.#before = before;
    this.#acting = acting;
  }

  /** Call this before each DROP TABLE. Returns undefined if the table does not exist. */
  identify(table: string): Drop | undefined {
    if (!this.#sql.has`select 1 from main.sqlite_schema where name = ${table} collate nocase`)
      return undefined;
    this.#counts.set(table, (this.#counts.get(table) ?? 0) + 1);
    return { table, id: this.#latest(table) };
  }

  /** Notes a DROP that has the actions `possible`. Returns whether it must run with them. */
  decide(drop: Drop, possible: readonly Loss[]): boolean {
    const hit = possible.filter(
      ({ key, event }) =>
        event === 'DELETE' &&
        key.child !== drop.table &&
        this.#sql.has(`${referringRows(key)} limit 1`),
    );
    const losses = hit.filter(({ key }) => key.parent === drop.table);
    const acts = this.#acting.includes(drop.id);
    this.#open.push({ ...drop, losses, ...(acts && { missing: this.#copyRows(hit) }) });
    return acts;
  }

  /** Returns the DROPs that have left out actions, although they were no part of a rebuild. */
  wronglySpared(after: Catalog, tableNames: NewNames): Drop[] {
    return this.#open.filter(
      (drop) => !drop.missing && drop.losses.length > 0 && this.#isForGood(drop, after, tableNames),
    );
  }

  /** Finds a table that a rebuild's DROP has acted on, and whose rows the function has not all put back. */
  findLoss(after: Catalog, tableNames: NewNames): { table: string; drop: Drop } | undefined {
    for (const drop of this.#open) {
      if (!drop.missing || this.#isForGood(drop, after, tableNames)) continue;
      for (const [query, table] of drop.missing) {
        // The query fails if the function has dropped a column, and then nothing proves that the rows are back.
        if (orSqlError(() => this.#sql.has(query)) !== false) return { table, drop };
      }
    }
    return undefined;
  }

  #latest(table: string): string {
    return `${table}:${this.#counts.get(table)}`;
  }

  #isForGood({ table, id, losses }: OpenDrop, after: Catalog, tableNames: NewNames): boolean {
    if (after.tables.has(table) || id !== this.#latest(table)) return false;
    if ([...tableNames.keys()].some((name) => foldCase(name) === table)) return false;
    return !losses.some(({ key }) => this.#isRedirected(key, after));
  }

  /** Whether a new key has taken the place of this one, as after a rebuild under another name. */
  #isRedirected({ child, from }: ForeignKey, { tables, foreignKeys }: Catalog): boolean {
    const columns = tables.get(child)?.columns;
    const { userTables } = this.#before;
    return foreignKeys.some((key) => {
      if (!tables.has(key.parent)) return false;
      if (columns === undefined) return !userTables.has(key.child) && !userTables.has(key.parent);
      if (key.child !== child) return false;
      if (!from.every((column) => columns.has(column))) return !userTables.has(key.parent);
      return key.from.join() === from.join();
    });
  }

  /** Returns `OpenDrop.missing`. The copies go away with the migration's connection. */
  #copyRows(losses: readonly Loss[]): Map<string, string> {
    const queries = losses.map(({ key }, i) => {
      const copy = `temp.${RESERVED_PREFIX}referring_${this.#open.length}_${i}`;
      executePrivileged(this.#sql, `create table ${copy} as ${referringRows(key)}`);
      const names = this.#sql.texts`select name from pragma_table_info(${key.child}, 'main')`;
      const columns = names.map(([name]) => `child.${quoteIdentifier(name)}`).join(', ');
      const query = `select ${columns} from ${copy} as child
        except select ${columns} from main.${quoteIdentifier(key.child)} as child limit 1`;
      return [query, key.child] as const;
    });
    return new Map(queries);
  }
}

function referringRows({ child, from }: ForeignKey): string {
  const filled = from.map((column) => `${quoteIdentifier(column)} is not null`).join(' and ');
  return `select * from main.${quoteIdentifier(child)} where ${filled}`;
}
