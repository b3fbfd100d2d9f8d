import { must } from '../../../common/base/index.ts';
import { namesOf, WRITING } from '../../../common/migration-rules/index.ts';
import {
  changeOf,
  firstKeyword,
  foldCase,
  quoteIdentifier,
  wordsOf,
} from '../../../common/sql/index.ts';
import {
  ACTION,
  type AuthorizerRequest,
  type InternalSql,
  orSqlError,
  tablesLosingRows,
} from '../../engine/index.ts';
import { type Catalog, type Column, readCatalog, type SchemaObject } from './catalog.ts';
import { accessRequests } from './judgement/compile.ts';
import { SavedValues } from './saved-values.ts';

/** In this file all names are folded. */
export interface TableColumn {
  readonly table: string;
  readonly column: string;
}

/** What other migrations have added to the schema. */
export interface Additions {
  /** The stored columns, by table. */
  readonly columns: ReadonlyMap<SchemaObject, ReadonlyMap<string, Column>>;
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

const ROWID_NAMES = ['rowid', 'oid', '_rowid_'];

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
  find(after: Catalog): TableColumn[] {
    return this.#tables.flatMap((table) => table.emptiedColumns(after));
  }
}

/** Saves a table's values just before it first loses rows, and notes how it is written to from then on. */
class WatchedTable {
  readonly #sql: InternalSql;
  readonly #old: SchemaObject;
  readonly #saved: SavedValues;
  /** The names in the statements and triggers that insert into the table. Empty if none does. */
  readonly #inserted = new Set<string>();
  readonly #updated = new Set<string>();
  /** 'refilled' = it got rows after it had lost all. 'replaced' = it was dropped, or another table has taken its name. */
  #fate: 'kept' | 'refilled' | 'replaced' = 'kept';

  constructor(sql: InternalSql, old: SchemaObject, columns: ReadonlyMap<string, Column>) {
    this.#sql = sql;
    this.#old = old;
    this.#saved = new SavedValues(sql, old.row, columns);
  }

  prepareFor({ statement, requests, losing }: Write): void {
    const name = this.#locate();
    if (name === undefined) return;
    if (losing.includes(name)) this.#save(name);
    if (!this.#saved.exists) return;
    const own = requests.filter(
      ({ first = '', schema }) => foldCase(first) === name && schema === 'main',
    );
    const [inserts, updates, drops] = [ACTION.INSERT, ACTION.UPDATE, ACTION.DROP_TABLE].map(
      (kind) => own.filter(({ action }) => action === kind),
    );
    if (drops.length > 0) this.#fate = 'replaced';
    for (const { source } of inserts) this.#noteInsert(name, statement, source);
    // A trigger that fills in a column of new rows acts like a default.
    const onlyInserts = inserts.length > 0 && updates.every(({ source }) => source !== undefined);
    for (const { second = '' } of onlyInserts ? [] : updates) this.#updated.add(foldCase(second));
    const change = changeOf(wordsOf(statement));
    if (change.kind !== 'rename-column' || change.table !== name) return;
    this.#saved.renameColumn(change.column, change.to);
    for (const names of [this.#inserted, this.#updated])
      if (names.has(change.column)) names.add(change.to);
  }

  emptiedColumns(after: Catalog): TableColumn[] {
    const name = this.#locate();
    const hasNewRows = this.#inserted.size > 0 || this.#fate === 'replaced';
    const columns = name !== undefined && hasNewRows ? this.#compare(name, after) : [];
    this.#saved.discard();
    return columns.map((column) => ({ table: this.#old.name, column }));
  }

  #compare(name: string, { tables, foreignKeys }: Catalog): string[] {
    const table = must(tables.get(name));
    // SQLite may give a new row the id of a deleted one, and an UPDATE may give its key to another row.
    const givesIds =
      this.#fate === 'replaced' ||
      [...table.primaryKey, ...ROWID_NAMES].some((each) => this.#inserted.has(each));
    const ownId = table.rowid === 'column' && !givesIds ? table.primaryKey[0] : undefined;
    const keys = this.#saved
      .keysIn(table)
      .filter(({ columns }) => columns.every((each) => each !== ownId && !this.#updated.has(each)));
    return this.#saved.columnsIn(table).filter((column) => {
      const isGiven = this.#inserted.has(column);
      if (this.#fate !== 'kept' && !isGiven && this.#saved.areAllGone(name, column)) return true;
      const isAssigned =
        isGiven ||
        this.#updated.has(column) ||
        foreignKeys.some(({ child, from }) => child === name && from.includes(column));
      return keys.some((key) => this.#saved.hasChanged(name, column, key, isAssigned));
    });
  }

  #noteInsert(name: string, statement: string, trigger = ''): void {
    const sql = this.#sql;
    const definitions = sql.texts`select sql from (select * from sqlite_schema union all select * from sqlite_temp_schema)
      where type = 'trigger' and name = ${trigger}`;
    for (const each of namesOf(definitions[0]?.[0] ?? statement)) this.#inserted.add(each);
    if (this.#fate === 'kept' && !sql.has(`select 1 from main.${quoteIdentifier(name)} limit 1`))
      this.#fate = 'refilled';
  }

  /** Returns the name of the table that has the old name, or else the name that the old table has now. */
  #locate(): string | undefined {
    const { name, row } = this.#old;
    const [current, displaced] = this.#sql.texts`select lower(name) from main.sqlite_schema
      where type = 'table' and rootpage > 0 and (lower(name) = ${name} or rowid = ${BigInt(row)})
      order by lower(name) <> ${name}`.flat();
    if (displaced !== undefined) {
      this.#save(displaced);
      this.#fate = 'replaced';
    }
    return current;
  }

  #save(name: string): void {
    if (this.#saved.exists) return;
    this.#saved.save(name, must(readCatalog(this.#sql, new Set()).tables.get(name)));
    // What was noted before has been rolled back, together with the saved values.
    this.#inserted.clear();
    this.#updated.clear();
    this.#fate = 'kept';
  }
}
