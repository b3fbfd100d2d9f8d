import { QuorateError } from '../../../../common/base/index.ts';
import { foldCase } from '../../../../common/sql/index.ts';
import { type InternalSql, orSqlError } from '../../../engine/index.ts';
import type { Catalog } from '../catalog.ts';
import { affectedNames } from '../checks/affected-tables.ts';
import type { NewNames } from '../table-tracker.ts';

const SHOWN_ROWS = 5;

/** The rowids of a table's rows that refer to a missing row, by parent table; '?' in a WITHOUT ROWID table. */
type Orphans = ReadonlyMap<string, readonly string[]>;

/** Finds the violations that statements add while SQLite does not enforce foreign keys. Names are in lower case. */
export class Violations {
  readonly #sql: InternalSql;
  readonly #before: Catalog;
  /** The names that such statements reach; undefined = there has been no such statement. */
  #changed: Set<string> | undefined;
  readonly #known = new Map<string, Orphans>();

  constructor(sql: InternalSql, before: Catalog) {
    this.#sql = sql;
    this.#before = before;
  }

  /** Call this before unenforced SQL with these words. It records the existing violations, once for each table. */
  watch(words: Iterable<string>): void {
    const changed = affectedNames(this.#before, words, false);
    this.#changed ??= new Set();
    for (const name of changed) this.#changed.add(name);
    for (const table of this.#concerned(this.#before, changed)) {
      if (this.#known.has(table)) continue;
      // The table, or the unique index that it refers to, may be missing at this point.
      const found = orSqlError(() => this.#orphansOf(table));
      this.#known.set(table, found instanceof QuorateError ? new Map() : found);
    }
  }

  /** Throws FK_VIOLATION if their number has grown. Rowids are not compared, since a rebuild may change them. */
  check(after: Catalog, tableNames: NewNames, remedy: string): void {
    if (this.#changed === undefined) return;
    const earlier = new Map(Array.from(tableNames, ([from, to]) => [foldCase(to), foldCase(from)]));
    const added = this.#concerned(after, this.#changed).flatMap((table) =>
      [...this.#orphansOf(table)].flatMap(([parent, rows]) => {
        const known =
          this.#known.get(table)?.get(parent) ??
          this.#known.get(earlier.get(table) ?? table)?.get(earlier.get(parent) ?? parent);
        if (rows.length <= (known?.length ?? 0)) return [];
        const old = new Set(known);
        const fresh = rows.filter((row) => row === '?' || !old.has(row));
        return fresh.map((row) => `${table} row ${row} → ${parent}`);
      }),
    );
    if (added.length === 0) return;
    const shown = added.slice(0, SHOWN_ROWS).join('; ');
    const why = `after the migration, these rows would violate a foreign key: ${shown}. ${remedy}`;
    throw new QuorateError('FK_VIOLATION', why);
  }

  /** SQLite does not notice if an unenforced statement resolves a deferred violation, and would refuse the COMMIT. */
  forgetResolved(): void {
    const { connection } = this.#sql;
    if (this.#changed === undefined || !connection.hasDeferredViolations()) return;
    if (this.#sql.has`select 1 from pragma_foreign_key_check limit 1`) return;
    connection.execute('PRAGMA defer_foreign_keys = OFF');
  }

  /** Returns the tables that are changed or new, or refer to a changed one. */
  #concerned({ userTables, foreignKeys }: Catalog, changed: ReadonlySet<string>): string[] {
    const referring = new Set(
      foreignKeys.flatMap(({ child, parent }) => (changed.has(parent) ? child : [])),
    );
    return [...userTables.keys()].filter(
      (name) => changed.has(name) || referring.has(name) || !this.#before.userTables.has(name),
    );
  }

  #orphansOf(table: string): Orphans {
    const orphans = new Map<string, string[]>();
    const found = this.#sql
      .texts`select lower(parent), ifnull(cast(rowid as text), '?') from pragma_foreign_key_check(${table}, 'main')`;
    for (const [parent, row] of found) {
      const rows = orphans.get(parent) ?? [];
      rows.push(row);
      orphans.set(parent, rows);
    }
    return orphans;
  }
}
