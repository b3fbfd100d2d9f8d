import { must } from '../../../../common/base/index.ts';
import { namesOf } from '../../../../common/migration-rules/index.ts';
import {
  changeOf,
  foldCase,
  givenColumns,
  quoteIdentifier,
  ROWID_NAMES,
  wordsOf,
} from '../../../../common/sql/index.ts';
import { ACTION, type AuthorizerRequest, type InternalSql } from '../../../engine/index.ts';
import { columnsOf, readCatalog } from '../catalog.ts';
import { SavedValues } from './saved-values.ts';

/**
 * Follows a table from the moment before it first loses rows, to see whether rows return without the values of the `watched`
 * columns. Names are folded. The fields know each column by the name that it had at that moment.
 */
export class ReinsertedRows {
  readonly saved: SavedValues;
  /** Whether all rows are new: the table was empty before an INSERT, or another table has taken its place. */
  isRefilled = false;
  readonly #sql: InternalSql;
  readonly #watched: readonly string[];
  /** The INTEGER PRIMARY KEY. */
  readonly #id: string | undefined;
  readonly #currentNames: Map<string, string>;
  /** The columns for which an INSERT may have given values; undefined = there was no INSERT. */
  #given: Set<string> | undefined;
  readonly #updated = new Set<string>();
  readonly #emptied = new Set<string>();

  constructor(sql: InternalSql, name: string, watched: readonly string[]) {
    const table = must(readCatalog(sql, new Set()).tables.get(name));
    this.#sql = sql;
    this.#watched = watched;
    this.#id = table.rowid === 'column' ? table.primaryKey[0] : undefined;
    this.#currentNames = new Map([...table.columns.keys()].map((each) => [each, each]));
    this.saved = new SavedValues(sql, name, table, watched);
  }

  /** Call this before each statement, with the table's current name and what the authorizer is asked about that table. */
  note(name: string, statement: string, requests: readonly AuthorizerRequest[]): void {
    const inserts = requests.filter(({ action }) => action === ACTION.INSERT);
    const updates = requests.filter(({ action }) => action === ACTION.UPDATE);
    // A trigger that fills in a column of new rows acts like a default.
    if (inserts.length === 0 || updates.some(({ source }) => source === undefined))
      this.#noteUpdate(
        name,
        this.#columnsNamed(updates.map(({ second = '' }) => foldCase(second))),
      );
    for (const { source } of inserts) this.#noteInsert(name, statement, source);
    this.isRefilled ||= requests.some(({ action }) => action === ACTION.DROP_TABLE);
    const change = changeOf(wordsOf(statement));
    if (change.kind !== 'rename-column' || change.table !== name) return;
    // The rename fails if the new name is taken.
    if (columnsOf(this.#sql, name).includes(change.to)) return;
    for (const column of this.#columnsNamed([change.column]))
      this.#currentNames.set(column, change.to);
  }

  /** Call this after the last statement. */
  emptiedColumns(name: string): string[] {
    this.#compare(name);
    return [...this.#emptied];
  }

  #noteInsert(name: string, statement: string, trigger = ''): void {
    const sql = this.#sql;
    const [definition] =
      sql.texts`select sql from (select * from sqlite_schema union all select * from sqlite_temp_schema)
      where type = 'trigger' and name = ${trigger}`.flat();
    const names =
      definition === undefined
        ? givenColumns(statement, columnsOf(sql, name))
        : namesOf(definition);
    this.#given = new Set([...(this.#given ?? []), ...this.#columnsNamed(names)]);
    this.isRefilled ||= !sql.has(`select 1 from main.${quoteIdentifier(name)} limit 1`);
  }

  /** An UPDATE may give one row's key to another, so this is the last moment to compare by that key. */
  #noteUpdate(name: string, columns: readonly string[]): void {
    const fresh = columns.filter(
      (each) => !this.#updated.has(each) && !this.#watched.includes(each),
    );
    if (this.saved.keys.some((key) => key.columns.some((each) => fresh.includes(each))))
      this.#compare(name);
    for (const column of columns) this.#updated.add(column);
  }

  #compare(name: string): void {
    const existing = columnsOf(this.#sql, name);
    const left = new Map([...this.#currentNames].filter(([, now]) => existing.includes(now)));
    const list = [...left].map(
      ([old, now]) => `${quoteIdentifier(now)} as ${quoteIdentifier(old)}`,
    );
    const rows = `select ${list.join(', ')} from main.${quoteIdentifier(name)}`;
    const given = this.#given;
    // SQLite may give a new row the id of a deleted one.
    const identifies = (column: string): boolean =>
      given !== undefined &&
      left.has(column) &&
      !this.#updated.has(column) &&
      (column !== this.#id || given.has(column));
    const keys = this.saved.keys.filter(({ columns }) => columns.every(identifies));
    const referring = this.#sql
      .texts`select lower([from]) from pragma_foreign_key_list(${name}, 'main')`;
    // A value that a statement or the action of a foreign key has stored is as intended.
    const assigned = [...(given ?? []), ...this.#updated, ...referring.flat()];
    for (const column of this.#watched.filter((each) => left.has(each))) {
      const isEmptied =
        (this.isRefilled && this.saved.areAllGone(rows, column)) ||
        this.saved.hasChanged(rows, column, keys, assigned.includes(column));
      if (isEmptied) this.#emptied.add(column);
    }
  }

  /** Returns the columns that have these names now. */
  #columnsNamed(names: readonly string[]): string[] {
    return [...this.#currentNames].flatMap(([column, now]) => {
      const aliases = column === this.#id ? [now, ...ROWID_NAMES] : [now];
      return aliases.some((each) => names.includes(each)) ? column : [];
    });
  }
}
