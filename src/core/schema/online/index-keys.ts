import {
  findOutside,
  isAt,
  partsIn,
  quoteIdentifier,
  type Word,
  wordsOf,
} from '../../../common/sql/index.ts';
import { type InternalSql, orSqlError } from '../../engine/index.ts';
import type { Shadow } from './shadow.ts';
import type { IndexShape } from './table-shape.ts';

/** What `index_xinfo` gives as the position of a key that is no column. */
const EXPRESSION = '-2';

/** One column of an index, as SQL. */
interface Key {
  readonly value: string;
  readonly collation: string;
  readonly order: string;
}

/** The entries of a shadow's index, as expressions for queries. Their columns are named `k0`, `k1` … and `r`, the rowid. */
export class IndexKeys {
  readonly index: IndexShape;
  readonly keys: readonly Key[];
  /** Which rows have an entry. */
  readonly condition: string;
  readonly #shadow: Shadow;

  /**
   * Returns the keys of all new indexes of an existing shadow. Returns none unless SQLite confirms that they are those of
   * the indexes. It does not for a key that is a constant, or for a string in double quotes.
   */
  static of(sql: InternalSql, shadow: Shadow): readonly IndexKeys[] {
    const all = shadow.plan.built.map((index) => new IndexKeys(sql, shadow, index));
    return all.every((each) => each.#isConfirmed(sql)) ? all : [];
  }

  private constructor(sql: InternalSql, shadow: Shadow, index: IndexShape) {
    const words = wordsOf(index.body);
    const textOf = (part: readonly Word[]): string =>
      `(${index.body.slice(part[0].start, part.at(-1)?.end)})`;
    const parts = partsIn(words, 0);
    const columns = sql.texts`select cast(cid as text), name, coll, iif("desc", 'desc', 'asc')
      from pragma_index_xinfo(${shadow.indexName(index)}, 'main') where key order by seqno`;
    this.keys = columns.map(([position, column, collation, order], i) => {
      const part = parts[i];
      const expression =
        part.length > 1 && isAt(part, part.length - 1, order) ? part.slice(0, -1) : part;
      const value = position === EXPRESSION ? textOf(expression) : quoteIdentifier(column);
      return { value, collation: `collate ${quoteIdentifier(collation)}`, order };
    });
    const where = findOutside(words, ['where']);
    this.condition = where < 0 ? '1' : textOf(words.slice(where + 1));
    this.index = index;
    this.#shadow = shadow;
  }

  /** The order of the keys, for ORDER BY or PRIMARY KEY. */
  get order(): string {
    return this.keys.map(({ collation, order }, i) => `k${i} ${collation} ${order}`).join(', ');
  }

  /** Returns a query for the entries that rows of `table` must have. `among` is a condition such as "in (1, 2)". */
  entries(table: string, among: string): string {
    const values = this.keys.map(({ value }, i) => `${value} as k${i}`);
    return `select ${values.join(', ')}, _rowid_ as r from ${table} not indexed
      where _rowid_ ${among} and ${this.condition}`;
  }

  /** Returns a query for the shadow's rows that SQLite does not find through the index. */
  missing(among: string): string {
    const { name } = this.#shadow;
    const equal = this.keys.map(({ value, collation }, i) => `${value} ${collation} is e.k${i}`);
    return `select r from (${this.entries(name, among)}) e where not exists (
      select 1 from ${name} indexed by ${this.#shadow.indexName(this.index)}
      where ${this.condition} and ${equal.join(' and ')} and _rowid_ = e.r)`;
  }

  /** SQLite uses a partial index only under its condition, and seeks only by its expressions and collations. */
  #isConfirmed(sql: InternalSql): boolean {
    const plan = orSqlError(() => sql.texts(`explain query plan ${this.missing('= 1')}`));
    if (!Array.isArray(plan)) return false;
    const search = plan.flat().find((step) => step.includes(this.#shadow.indexName(this.index)));
    return search !== undefined && search.split('=?').length - 1 > this.keys.length;
  }
}
