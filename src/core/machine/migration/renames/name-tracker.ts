import type { SchemaScript } from '../../../../common/migration-rules/index.ts';
import { firstKeyword } from '../../../../common/sql/index.ts';
import type { SchemaSql } from '../sql.ts';

/** The current name of each table or column that has not been dropped, by its name before the migration. */
export type NewNames = ReadonlyMap<string, string>;

interface TrackedTable {
  readonly oldName: string;
  readonly name: string;
  readonly definition: string;
  /** All current columns, in their order. */
  readonly columns: readonly string[];
  readonly newColumnNames: NewNames;
}

/**
 * Follows tables and columns through the statements of a migration, to report what it has renamed.
 *
 * A comparison of the schemas before and after the whole migration cannot tell a rename from a drop followed by an add.
 * But a single statement never does both. So after one statement, a table that has kept its row in `sqlite_schema` is
 * the same table, and if it has as many columns as before, they are the same columns.
 */
export class NameTracker {
  readonly #sql: SchemaSql;
  /** The tables from before the migration that still exist, by their row in `sqlite_schema`. */
  readonly #tables = new Map<string, TrackedTable>();

  constructor(sql: SchemaSql) {
    this.#sql = sql;
  }

  /** Call this before the script runs. Call the returned function after each of its statements. */
  follow(script: SchemaScript): (statement: string) => void {
    if (!script.names.has('rename')) return () => undefined;
    for (const [row, name, definition] of this.#readTables()) {
      const columns = this.#readColumns(name);
      const newColumnNames = new Map(columns.map((column) => [column, column]));
      this.#tables.set(row, { oldName: name, name, definition, columns, newColumnNames });
    }
    return (statement) => {
      if (['ALTER', 'DROP'].includes(firstKeyword(statement))) this.#update();
    };
  }

  get tableNames(): NewNames {
    return new Map([...this.#tables.values()].map(({ oldName, name }) => [oldName, name]));
  }

  /** The names of the columns, by the name that their table had before the migration. */
  get columnNames(): ReadonlyMap<string, NewNames> {
    return new Map([...this.#tables.values()].map((each) => [each.oldName, each.newColumnNames]));
  }

  #update(): void {
    const current = new Map(this.#readTables().map(([row, ...table]) => [row, table]));
    for (const [row, table] of this.#tables) {
      const [name, definition] = current.get(row) ?? [];
      if (name === undefined || definition === undefined) this.#tables.delete(row);
      else if (definition !== table.definition) {
        const columns = this.#readColumns(name);
        const newColumnNames = followColumns(table, columns);
        this.#tables.set(row, { ...table, name, definition, columns, newColumnNames });
      }
    }
  }

  #readTables(): string[][] {
    return this.#sql
      .texts`select cast(rowid as text), name, sql from main.sqlite_schema where type = 'table'`;
  }

  #readColumns(table: string): string[] {
    return this.#sql
      .texts`select name from pragma_table_xinfo(${table}, 'main') order by cid`.flat();
  }
}

/** Returns the names of a table's original columns after one statement, which has left the table with `columns`. */
function followColumns(before: TrackedTable, columns: readonly string[]): NewNames {
  const names = [...before.newColumnNames];
  if (columns.length !== before.columns.length) {
    return new Map(names.filter(([, name]) => columns.includes(name)));
  }
  return new Map(names.map(([old, name]) => [old, columns[before.columns.indexOf(name)]]));
}

/** One object before and after a migration. A side is undefined if the object was added or dropped. */
export interface Pair {
  readonly from: string | undefined;
  readonly to: string | undefined;
}

/**
 * Pairs the names from before a migration with those after it, the dropped ones first. An object that was not renamed is
 * paired by its name, so that a table that was rebuilt counts as changed.
 */
export function pairNames(
  before: Iterable<string>,
  after: Iterable<string>,
  newNames: NewNames = new Map(),
): Pair[] {
  const [unpaired, current] = [new Set(before), new Set(after)];
  const oldNames = new Map<string, string>();
  for (const [from, to] of newNames) {
    if (current.has(to) && unpaired.delete(from)) oldNames.set(to, from);
  }
  for (const name of current) {
    if (!oldNames.has(name) && unpaired.delete(name)) oldNames.set(name, name);
  }
  return [
    ...[...unpaired].map((from) => ({ from, to: undefined })),
    ...[...current].map((to) => ({ from: oldNames.get(to), to })),
  ];
}
