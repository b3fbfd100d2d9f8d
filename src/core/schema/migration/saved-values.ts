import { must } from '../../../common/base/index.ts';
import { formatLiteral, quoteIdentifier, wordsOf } from '../../../common/sql/index.ts';
import { type InternalSql, orSqlError } from '../../engine/index.ts';
import type { Column, Table, UniqueKey } from './catalog.ts';

/** What makes a row the same as an earlier one. */
export type RowKey = Pick<UniqueKey, 'columns' | 'terms' | 'condition'>;

/**
 * The values in some columns of a table, with the keys of their rows. Rows that have only defaults there are left out. They
 * are kept in a temporary table, so a rollback to a savepoint can discard them. All names are folded.
 */
export class SavedValues {
  readonly #sql: InternalSql;
  readonly #name: string;
  readonly #columns: ReadonlyMap<string, Column>;

  constructor(sql: InternalSql, id: string, columns: ReadonlyMap<string, Column>) {
    this.#sql = sql;
    this.#name = `__quorate_saved_${id}`;
    this.#columns = columns;
  }

  get exists(): boolean {
    return this.#savedColumns().length > 0;
  }

  save(name: string, table: Table): void {
    const watched = [...this.#columns.keys()].filter((column) => table.columns.has(column));
    if (watched.length === 0) return;
    const keyColumns = keysOf(table).flatMap(({ columns }) => columns);
    const isKeyed = keyColumns.some((column) => !this.#columns.has(column));
    const list = [...new Set([...watched, ...(isKeyed ? keyColumns : table.columns.keys())])];
    this.#sql.connection.execute(`create temp table ${this.#name} as
      select ${list.map(quoteIdentifier).join(', ')} from main.${quoteIdentifier(name)}
      where ${watched.map((column) => this.#hasValue(column)).join(' or ')}`);
  }

  renameColumn(from: string, to: string): void {
    const columns = this.#savedColumns();
    if (!columns.includes(from) || columns.includes(to)) return;
    this.#sql.connection.execute(
      `alter table temp.${this.#name} rename ${quoteIdentifier(from)} to ${quoteIdentifier(to)}`,
    );
  }

  discard(): void {
    this.#sql.connection.execute(`drop table if exists temp.${this.#name}`);
  }

  /** Returns the watched columns that were saved, and that `table` still has. */
  columnsIn(table: Table): string[] {
    return this.#savedColumns().filter(
      (each) => this.#columns.has(each) && table.columns.has(each),
    );
  }

  /** Returns the keys of `table` that can be compared. Without any, a row is known by all its other columns. */
  keysIn(table: Table): RowKey[] {
    const columns = this.#savedColumns().filter((each) => table.columns.has(each));
    const others = columns.filter((each) => !this.#columns.has(each));
    const keys = keysOf(table).filter(
      (key) =>
        key.columns.every((each) => columns.includes(each)) &&
        key.columns.some((each) => others.includes(each)),
    );
    if (keys.length > 0 || others.length === 0) return keys;
    const terms = others.map((each) => `quote(${quoteIdentifier(each)})`);
    return [{ columns: others, terms, condition: '1' }];
  }

  /** Whether a row with a saved key has another value now. With `onlyReset`, that must be NULL or the default. */
  hasChanged(
    name: string,
    column: string,
    { terms, condition }: RowKey,
    onlyReset: boolean,
  ): boolean {
    const table = quoteIdentifier(name);
    const value = quoteIdentifier(column);
    const key = terms.map((_, i) => `__quorate_${i}`).join(', ');
    const select = `select ${terms.join(', ')}, ${value} collate binary`;
    const hasValue = this.#hasValue(column);
    return this.#has(`with
      old (${key}, ${value}) as (${select} from temp.${this.#name} as ${table} where (${condition}) and ${hasValue}),
      new (${key}, ${value}) as (${select} from main.${table} where (${condition}) and (${terms.join(', ')}) in (select ${key} from old))
      select ${key} from (select * from old except select * from new)
      intersect select ${key} from new ${onlyReset ? `where ${value} is null or not ${hasValue}` : ''}`);
  }

  /** Whether the table has rows, but none of the column's saved values. */
  areAllGone(name: string, column: string): boolean {
    const value = `${quoteIdentifier(column)} collate binary`;
    const old = `select ${value} from temp.${this.#name} where ${this.#hasValue(column)}`;
    const now = `select ${value} from main.${quoteIdentifier(name)}`;
    return this.#has(old) && this.#has(now) && !this.#has(`${old} intersect ${now}`);
  }

  /** The definition of an index may have strings in double quotes. */
  #has(query: string): boolean {
    const statement = must(this.#sql.connection.prepareAsIs(query, 'names-and-texts'));
    try {
      return statement.step();
    } finally {
      statement.release();
    }
  }

  #savedColumns(): string[] {
    return this.#sql.texts`select lower(name) from pragma_table_info(${this.#name}, 'temp')`.flat();
  }

  /** Returns the condition that a column does not have its default. One that is no expression is a name, taken as a string. */
  #hasValue(column: string): string {
    const { fallback = 'null' } = must(this.#columns.get(column));
    const quoted = orSqlError(() => this.#sql.texts(`select quote(${fallback}\n)`)[0][0]);
    const literal =
      typeof quoted === 'string' ? quoted : formatLiteral(wordsOf(fallback)[0].written);
    return `(${quoteIdentifier(column)} collate binary is not ${literal})`;
  }
}

function keysOf({ rowid, primaryKey, keys }: Table): readonly RowKey[] {
  if (rowid !== 'column') return keys;
  return [{ columns: primaryKey, terms: primaryKey.map(quoteIdentifier), condition: '1' }, ...keys];
}
