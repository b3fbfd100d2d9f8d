import { must } from '../../../../common/base/index.ts';
import { formatLiteral, quoteIdentifier, wordsOf } from '../../../../common/sql/index.ts';
import { type InternalSql, orSqlError } from '../../../engine/index.ts';
import type { Column, Table, UniqueKey } from '../catalog.ts';

/** What makes a row the same as an earlier one. `isPlain` = an index finds the row by these columns. */
export type RowKey = Pick<UniqueKey, 'columns' | 'terms' | 'condition' | 'isPlain'>;

/**
 * The values in some columns of a table, with the keys of their rows. Rows that have only defaults there are left out. They
 * are kept in a temporary table, so a rollback to a savepoint can discard them. All names are folded.
 *
 * The comparisons take `rows`: a query for the table's current rows, with the names that its columns had when they were saved.
 */
export class SavedValues {
  readonly keys: readonly RowKey[];
  readonly #sql: InternalSql;
  readonly #name: string;
  /** For each column, the condition that it does not have its default. */
  readonly #hasValue: ReadonlyMap<string, string>;

  constructor(sql: InternalSql, name: string, table: Table, columns: readonly string[]) {
    this.#sql = sql;
    this.#name = `__quorate_saved_${sql.count`select max(rowid) from sqlite_temp_schema`}_${name}`;
    this.#hasValue = new Map(
      columns.map((each) => [each, hasValue(sql, must(table.columns.get(each)))]),
    );
    this.keys = keysOf(table, columns);
    const list = new Set([...columns, ...this.keys.flatMap((key) => key.columns)]);
    sql.connection.execute(`create table ${this.#table} as
      select ${[...list].map(quoteIdentifier).join(', ')} from main.${quoteIdentifier(name)}
      where ${[...this.#hasValue.values()].join(' or ')}`);
  }

  get #table(): string {
    return `temp.${quoteIdentifier(this.#name)}`;
  }

  get exists(): boolean {
    return this.#sql.has`select 1 from sqlite_temp_schema where name = ${this.#name}`;
  }

  discard(): void {
    this.#sql.connection.execute(`drop table ${this.#table}`);
  }

  /** Whether a row with one of its saved `keys` has another value now. With `onlyReset`, that must be NULL or the default. */
  hasChanged(rows: string, column: string, keys: readonly RowKey[], onlyReset: boolean): boolean {
    if (keys.length === 0) return false;
    const value = quoteIdentifier(column);
    const isFilled = must(this.#hasValue.get(column));
    const indexed = keys.find(({ isPlain }) => isPlain);
    const comparisons = keys.map(({ terms, condition }) => {
      const key = terms.map((_, i) => `__quorate_${i}`).join(', ');
      const select = `select ${terms.join(', ')}, ${value} collate binary`;
      return `exists (with
        old (${key}, ${value}) as (${select} from doubtful where ${condition}),
        new (${key}, ${value}) as (${select} from (${rows}) where (${condition}) and (${terms.join(', ')}) in (select ${key} from old))
        select ${key} from (select * from old except select * from new)
        intersect select ${key} from new ${onlyReset ? `where ${value} is null or not ${isFilled}` : ''})`;
    });
    return this.#has(`with doubtful as materialized (select * from ${this.#table} as saved
        where ${isFilled} and not ${indexed ? isUnchanged(rows, value, indexed) : '0'})
      select 1 where exists (select 1 from doubtful) and (${comparisons.join(' or ')})`);
  }

  /** Whether the column had values, and there are rows now, of which none has one. */
  areAllGone(rows: string, column: string): boolean {
    const isFilled = `${quoteIdentifier(column)} is not null and ${must(this.#hasValue.get(column))}`;
    const hasValues = (from: string): boolean =>
      this.#has(`select 1 from ${from} where ${isFilled}`);
    return hasValues(this.#table) && this.#has(rows) && !hasValues(`(${rows})`);
  }

  /** Stops at the first row. The definition of an index may have strings in double quotes. */
  #has(query: string): boolean {
    const statement = must(this.#sql.connection.prepareAsIs(query, 'names-and-texts'));
    try {
      return statement.step();
    } finally {
      statement.release();
    }
  }
}

/** Returns the keys that do not rest on the `watched` columns alone. Without any, a row is known by all its other columns. */
function keysOf({ columns, rowid, primaryKey, keys }: Table, watched: readonly string[]): RowKey[] {
  const id = {
    columns: primaryKey,
    terms: primaryKey.map(quoteIdentifier),
    condition: '1',
    isPlain: true,
  };
  const others = [...columns].flatMap(([name, { formula }]) =>
    formula || watched.includes(name) ? [] : name,
  );
  const declared = (rowid === 'column' ? [id, ...keys] : keys).filter((key) =>
    key.columns.some((each) => !watched.includes(each)),
  );
  if (declared.length > 0 || others.length === 0) return declared;
  const terms = others.map((each) => `quote(${quoteIdentifier(each)})`);
  return [{ columns: others, terms, condition: '1', isPlain: false }];
}

/** A default that is no expression is a name, which SQLite takes as a string there. */
function hasValue(sql: InternalSql, { written, fallback = 'null' }: Column): string {
  const quoted = orSqlError(() => sql.texts(`select quote(${fallback}\n)`)[0][0]);
  const literal = typeof quoted === 'string' ? quoted : formatLiteral(wordsOf(fallback)[0].written);
  return `(${quoteIdentifier(written)} collate binary is not ${literal})`;
}

/** Returns the condition that the row `saved` has kept its value. Most have, and a lookup is far cheaper than sorting them. */
function isUnchanged(rows: string, value: string, { columns, terms }: RowKey): string {
  const sameKey = terms.map((term, i) => `${term} = saved.${quoteIdentifier(columns[i])}`);
  return `exists (select 1 from (${rows}) as now
    where ${sameKey.join(' and ')} and now.${value} collate binary is saved.${value})`;
}
