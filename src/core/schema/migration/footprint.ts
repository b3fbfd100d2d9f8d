import {
  DEFINING,
  type Footprint,
  isInternalName,
  type MigrationDryRun,
  namesOf,
} from '../../../common/migration-rules/index.ts';
import { classify, createsFromQuery, firstKeyword, foldCase } from '../../../common/sql/index.ts';
import type { InternalSql } from '../../engine/index.ts';
import type { Catalog } from './catalog.ts';
import type { LostColumns } from './checks/lost-columns.ts';
import { compile, whileCompiling } from './judgement/compile.ts';
import { exactDifference } from './schema-difference.ts';
import type { TableTracker } from './table-tracker.ts';

const OBJECTS = 'select lower(tbl_name), sql from main.sqlite_schema where sql is not null';
const SHADOWS = "select lower(name) from pragma_table_list where type = 'shadow'";

/** Collects the tables that one migration touches, from SQLite's authorizer and from the changes of the schema. */
export class FootprintWatch {
  readonly #sql: InternalSql;
  readonly #tried: ReadonlyMap<string, MigrationDryRun>;
  #objects: readonly string[][];
  readonly #defines = new Set<string>();
  readonly #reads = new Set<string>();
  readonly #writes = new Set<string>();
  #changes: readonly string[] = [];

  /** `tried` are the migrations that have run before this one. */
  constructor(sql: InternalSql, tried: ReadonlyMap<string, MigrationDryRun>) {
    this.#sql = sql;
    this.#tried = tried;
    this.#objects = sql.texts(OBJECTS);
  }

  /** Call this before each statement. */
  readonly inspect = (statement: string): void => {
    const { pragma } = classify(statement);
    if (pragma !== undefined) {
      if (pragma.value !== undefined) this.#writes.add(`the pragma ${pragma.name}`);
      return;
    }
    const keyword = firstKeyword(statement);
    // It may restore a definition, but not the values, as when a dropped column is added again.
    if (keyword === 'ALTER') this.#noteDefinitions();
    const usesRows =
      !DEFINING.has(keyword) || (keyword === 'CREATE' && createsFromQuery(statement));
    // DROP TABLE deletes rows, which may cascade.
    if (!usesRows && keyword !== 'DROP') return;
    const { connection } = this.#sql;
    const compiled = whileCompiling(connection, () => compile(connection, statement));
    const named = usesRows ? this.#namedBy(statement) : new Set<string>();
    // SQLite does not report what changes these tables.
    const shadows = this.#sql.texts(SHADOWS).flat();
    const isOpaque = (name: string): boolean =>
      /^(?:sqlite|pragma)_/.test(name) || shadows.includes(name);
    if (typeof compiled === 'string' || [...named].some(isOpaque)) {
      this.#writes.add('*');
      return;
    }
    const { reads, inserts, updates, deletes } = compiled;
    for (const table of [...inserts, ...updates.keys(), ...deletes]) this.#writes.add(table);
    for (const [table] of this.#sql.texts(OBJECTS)) {
      const isRead = named.has(table) || [...reads].some((each) => each.startsWith(`${table}.`));
      if (isRead) this.#reads.add(table);
    }
  };

  /** Call this after the migration's statements, in its transaction. */
  compare(before: Catalog, after: Catalog, lost: LostColumns, tracker: TableTracker): void {
    const values = [...before.userTables.values()].flatMap(({ name, written }) => {
      // A column that loses its values in either order loses those of another migration in only one of them.
      const writers = [...this.#tried.values()].filter(({ footprint }) =>
        footprint?.writes.some((table) => table === name || table === '*'),
      );
      return lost
        .of(name)
        .flatMap((column) => [
          `the values of column ${written}.${column} lost`,
          ...writers.map(
            (each) => `the values that ${each.name} may have written to ${written}.${column} lost`,
          ),
        ]);
    });
    this.#changes = [...exactDifference(before, after, tracker), ...values];
  }

  /** Call this after the migration. */
  footprint(): Footprint {
    this.#noteDefinitions();
    const own = (tables: ReadonlySet<string>): string[] =>
      [...tables].filter((table) => !isInternalName(table));
    return {
      reads: own(this.#reads),
      writes: own(this.#writes),
      defines: own(this.#defines),
      changes: this.#changes,
    };
  }

  /** Notes the tables whose definitions have changed since the last call. */
  #noteDefinitions(): void {
    const [before, after] = [this.#objects, this.#sql.texts(OBJECTS)];
    const only = (these: readonly string[][], others: readonly string[][]): string[] => {
      const known = new Set(others.map(([, definition]) => definition));
      return these.flatMap(([table, definition]) => (known.has(definition) ? [] : table));
    };
    for (const table of [...only(before, after), ...only(after, before)]) this.#defines.add(table);
    this.#objects = after;
  }

  /**
   * The authorizer misses what USING compares, what `INSERT … SELECT *` copies, and what a virtual table reads. So a table
   * counts as read if the statement names it, directly or through a view, a virtual table or a trigger.
   */
  #namedBy(statement: string): Set<string> {
    const indirect = this.#sql
      .texts`select name, tbl_name, sql from main.sqlite_schema where rootpage = 0`;
    const names = new Set(namesOf(statement));
    // The iteration also visits the names that it adds.
    for (const name of names) {
      for (const [own, table, definition] of indirect) {
        if (foldCase(table) !== name || isInternalName(own)) continue;
        for (const each of namesOf(definition)) names.add(each);
      }
    }
    return names;
  }
}
