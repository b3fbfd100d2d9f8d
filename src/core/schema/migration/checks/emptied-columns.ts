import { WRITING } from '../../../../common/migration-rules/index.ts';
import { firstKeyword, foldCase } from '../../../../common/sql/index.ts';
import {
  ACTION,
  type AuthorizerRequest,
  type InternalSql,
  orSqlError,
  tablesLosingRows,
} from '../../../engine/index.ts';
import { columnsOf, type SchemaObject } from '../catalog.ts';
import { accessRequests } from '../judgement/compile.ts';
import { ReinsertedRows } from './reinserted-rows.ts';

/** In this file all names are folded. */
export interface TableColumn {
  readonly table: string;
  readonly column: string;
}

/** What other migrations have added to the schema. */
export interface Additions {
  /** The stored columns, by table. */
  readonly columns: ReadonlyMap<SchemaObject, ReadonlySet<string>>;
  /** These were written for the columns, so the rows that they insert are as intended. */
  readonly triggers: ReadonlySet<string>;
}

/** What one statement may do, with its triggers. */
interface Write {
  readonly statement: string;
  readonly requests: readonly AuthorizerRequest[];
  /** The tables that it drops, or may delete rows from. */
  readonly losing: readonly string[];
}

/**
 * Finds the added columns whose values a migration loses by deleting rows and inserting them again. It compares rows, because
 * the statements cannot tell: a REPLACE may meet no conflict, and a function may carry values in its variables.
 */
export class EmptiedColumns {
  readonly #sql: InternalSql;
  readonly #triggers: ReadonlySet<string>;
  readonly #tables: readonly WatchedTable[];

  constructor(sql: InternalSql, { columns, triggers }: Additions) {
    this.#sql = sql;
    this.#triggers = triggers;
    this.#tables = [...columns].map(([table, added]) => new WatchedTable(sql, table, added));
  }

  /** Call this before each of the migration's statements. */
  prepareFor(statement: string): void {
    if (this.#tables.length === 0 || !WRITING.has(firstKeyword(statement))) return;
    const { connection } = this.#sql;
    const deleted = orSqlError(() => tablesLosingRows(connection, statement, 'names-and-texts'));
    // The statement fails in a moment, when it runs.
    if (!Array.isArray(deleted)) return;
    const requests = accessRequests(connection, statement).filter(
      ({ action, source = '' }) =>
        action !== ACTION.INSERT || !this.#triggers.has(foldCase(source)),
    );
    const dropped = requests.flatMap(({ action, first = '' }) =>
      action === ACTION.DROP_TABLE ? first : [],
    );
    const write = { statement, requests, losing: [...deleted, ...dropped].map(foldCase) };
    const { privileged } = connection;
    connection.privileged = true;
    try {
      for (const table of this.#tables) table.prepareFor(write);
    } finally {
      connection.privileged = privileged;
    }
  }

  /** Call this once, after the last statement. */
  find(): TableColumn[] {
    return this.#tables.flatMap((table) => table.emptiedColumns());
  }
}

/** Finds a table under its current name, and starts to follow its rows just before it first loses some. */
class WatchedTable {
  readonly #sql: InternalSql;
  readonly #old: SchemaObject;
  readonly #columns: ReadonlySet<string>;
  #rows: ReinsertedRows | undefined;

  constructor(sql: InternalSql, old: SchemaObject, columns: ReadonlySet<string>) {
    this.#sql = sql;
    this.#old = old;
    this.#columns = columns;
  }

  prepareFor({ statement, requests, losing }: Write): void {
    const name = this.#catchUp();
    if (name === undefined) return;
    if (losing.includes(name)) this.#rows ??= this.#follow(name);
    const own = requests.filter(
      ({ first = '', schema }) => foldCase(first) === name && schema === 'main',
    );
    this.#rows?.note(name, statement, own);
  }

  emptiedColumns(): TableColumn[] {
    const name = this.#catchUp();
    if (this.#rows === undefined) return [];
    const columns = name === undefined ? [] : this.#rows.emptiedColumns(name);
    this.#rows.saved.discard();
    return columns.map((column) => ({ table: this.#old.name, column }));
  }

  /** Notices rollbacks and renames. Returns the old name if a table has it, or else the name that the old table has now. */
  #catchUp(): string | undefined {
    if (this.#rows?.saved.exists === false) this.#rows = undefined;
    const { name, row } = this.#old;
    const [current, displaced] = this.#sql.texts`select lower(name) from main.sqlite_schema
      where type = 'table' and rootpage > 0 and (lower(name) = ${name} or rowid = ${BigInt(row)})
      order by lower(name) <> ${name}`.flat();
    if (displaced === undefined) return current;
    this.#rows ??= this.#follow(displaced);
    if (this.#rows !== undefined) this.#rows.isRefilled = true;
    return current;
  }

  #follow(name: string): ReinsertedRows | undefined {
    const watched = columnsOf(this.#sql, name).filter((each) => this.#columns.has(each));
    return watched.length > 0 ? new ReinsertedRows(this.#sql, name, watched) : undefined;
  }
}
