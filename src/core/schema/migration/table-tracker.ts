import { isInternalName } from '../../../common/migration-rules/index.ts';
import { firstKeyword, foldCase, type Rename } from '../../../common/sql/index.ts';
import type { InternalSql } from '../../engine/index.ts';
import type { Catalog } from './catalog.ts';

/** The first keywords of the statements that can change or remove an existing table. */
const CHANGING = ['ALTER', 'DROP', 'ROLLBACK'];

/** The current name of each table or column that has not been dropped, by its name before the migration. */
export type NewNames = ReadonlyMap<string, string>;

interface Origin {
  readonly name: string;
  /** Undefined as long as no statement has changed the table's definition. */
  columns: NewNames | undefined;
}

/** A table while a migration runs. It stays the same object when it is renamed. Names are as they are written. */
export interface TrackedTable {
  name: string;
  definition: string;
  /** All current columns, in their order; undefined = still those of the catalog. */
  columns: readonly string[] | undefined;
  /** The table from before the migration that this one is, or has replaced. Undefined for a new table. */
  origin: Origin | undefined;
  /** Set if the table was renamed to the name of a dropped one, which is the last step of a rebuild. */
  replaced?: { readonly table: TrackedTable; readonly columnChanges: number };
}

/**
 * Follows tables and columns through the statements of a migration. It is the only way in which renames are found.
 *
 * A comparison of the schemas before and after the whole migration cannot tell a rename from a drop followed by an add.
 * But a single statement never does both. So after one statement, a table that has kept its row in `sqlite_schema` is
 * the same table, and if it has as many columns as before, they are the same columns.
 */
export class TableTracker {
  readonly #sql: InternalSql;
  readonly #before: Catalog;
  /** The tables that exist now, by their row in `sqlite_schema`. */
  readonly #tables = new Map<string, TrackedTable>();
  /** The dropped tables from before the migration, by their last name, folded. */
  readonly #dropped = new Map<string, TrackedTable>();
  /** The result of `successor` for all tables; undefined = not known since the last change. */
  #successors: ReadonlyMap<string | undefined, TrackedTable> | undefined;
  /** Whether a statement may have done something that `#tables` does not show yet. */
  #isBehind = false;
  /** How often a statement has changed the columns of any table. */
  columnChanges = 0;

  constructor(sql: InternalSql, before: Catalog) {
    this.#sql = sql;
    this.#before = before;
    for (const { type, row, written: name, definition } of before.objects) {
      if (type !== 'table') continue;
      const origin = { name, columns: undefined };
      this.#tables.set(row, { name, definition, columns: undefined, origin });
    }
  }

  /** Runs one statement with `execute`, and notes what it has done to tables and columns. */
  follow(statement: string, execute: () => void): void {
    const keyword = firstKeyword(statement);
    if (keyword === 'ALTER') this.#catchUp();
    execute();
    if (CHANGING.includes(keyword)) this.#update();
    else if (keyword === 'CREATE') this.#isBehind = true;
  }

  /** Takes the place of `follow` in a function. Call this before each of its statements. */
  prepareFor(statement: string): void {
    this.#catchUp();
    const keyword = firstKeyword(statement);
    this.#isBehind = keyword === 'CREATE' || CHANGING.includes(keyword);
  }

  /** Call this after the last statement. */
  end(): void {
    this.#catchUp();
  }

  /** Returns the table of the main database that has this name now. */
  named(name: string): TrackedTable | undefined {
    this.#catchUp();
    const folded = foldCase(name);
    return [...this.#tables.values()].find((each) => foldCase(each.name) === folded);
  }

  /** Returns the table that the one of this name before the migration has become; undefined if it was dropped. */
  successor(oldName: string): TrackedTable | undefined {
    this.#successors ??= new Map(this.#tables.values().map((each) => [each.origin?.name, each]));
    return this.#successors.get(oldName);
  }

  get tableNames(): NewNames {
    const tables = [...this.#tables.values()];
    return new Map(tables.flatMap(({ origin, name }) => (origin ? [[origin.name, name]] : [])));
  }

  /** Returns the names of the columns of the table that had this name before the migration. */
  columnNames(oldName: string): NewNames {
    const table = this.successor(oldName);
    return table === undefined ? new Map() : this.#oldColumns(table);
  }

  /** What has been renamed, in the order in which it can be undone. */
  get renames(): Rename[] {
    const columns: Rename[] = [];
    const tables: Rename[] = [];
    for (const { name, origin } of this.#tables.values()) {
      // The shadow tables of a virtual table follow it by themselves.
      if (origin === undefined || !this.#before.userTables.has(foldCase(origin.name))) continue;
      if (origin.name !== name) tables.push({ from: origin.name, to: name });
      for (const [from, to] of origin.columns ?? []) {
        if (from !== to) columns.push({ table: name, from, to });
      }
    }
    return [...columns, ...tables];
  }

  #catchUp(): void {
    if (this.#isBehind) this.#update();
  }

  #update(): void {
    this.#isBehind = false;
    this.#successors = undefined;
    const rows = this.#sql
      .texts`select cast(rowid as text), name, sql from main.sqlite_schema where type = 'table'`;
    const existing = new Set(rows.map(([row]) => row));
    for (const [row, table] of this.#tables) {
      if (existing.has(row)) continue;
      this.#tables.delete(row);
      if (table.origin !== undefined) this.#dropped.set(foldCase(table.name), table);
    }
    for (const [row, name, definition] of rows) {
      const table = this.#tables.get(row);
      if (table?.definition === definition || isInternalName(name)) continue;
      const now = { name, definition, columns: this.#readColumns(row) };
      if (table === undefined) this.#tables.set(row, { ...now, origin: undefined });
      else this.#change(table, now);
    }
  }

  #change(table: TrackedTable, changed: Omit<TrackedTable, 'origin'>): void {
    const [then, names] = [this.#columnsOf(table), this.#oldColumns(table)];
    const isRenamed = table.name !== changed.name;
    const now = this.#columnsOf(Object.assign(table, changed));
    if (JSON.stringify(then) !== JSON.stringify(now)) this.columnChanges++;
    if (table.origin !== undefined) {
      table.origin.columns =
        then.length === now.length
          ? new Map([...names].map(([old, current]) => [old, now[then.indexOf(current)]]))
          : matchedByName(names, now);
    } else if (isRenamed) this.#replaceDropped(table);
  }

  #replaceDropped(table: TrackedTable): void {
    const dropped = this.#dropped.get(foldCase(table.name));
    if (dropped?.origin === undefined) return;
    this.#dropped.delete(foldCase(table.name));
    const columns = matchedByName(this.#oldColumns(dropped), this.#columnsOf(table));
    table.origin = { name: dropped.origin.name, columns };
    table.replaced = { table: dropped, columnChanges: this.columnChanges };
  }

  #columnsOf({ columns, origin }: TrackedTable): readonly string[] {
    if (columns !== undefined) return columns;
    const known = this.#before.tables.get(foldCase(origin?.name ?? ''))?.columns.values() ?? [];
    return [...known].map(({ written }) => written);
  }

  #oldColumns(table: TrackedTable): NewNames {
    return table.origin?.columns ?? new Map(this.#columnsOf(table).map((each) => [each, each]));
  }

  /** Virtual tables have no columns here. */
  #readColumns(row: string): string[] {
    return this.#sql
      .texts`select c.name from main.sqlite_schema s join pragma_table_xinfo(s.name, 'main') c
      where s.rowid = ${BigInt(row)} and s.rootpage <> 0 order by c.cid`.flat();
  }
}

/** Keeps the columns that still exist under their current name, in the spelling of `columns`. */
function matchedByName(names: NewNames, columns: readonly string[]): NewNames {
  const spelled = new Map(columns.map((column) => [foldCase(column), column]));
  return new Map(
    [...names].flatMap(([old, current]) => {
      const column = spelled.get(foldCase(current));
      return column === undefined ? [] : [[old, column]];
    }),
  );
}
