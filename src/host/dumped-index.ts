import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { failureOf, must, SQLITE, type Value } from '../common/base/index.ts';
import { fts5Option, quoteIdentifier, quoteText, sameName } from '../common/sql/index.ts';
import { InternalSql } from '../core/engine/index.ts';
import { ForkStore, PageStore, SlotArena } from '../core/pages/index.ts';
import { openScratch } from './scratch-database.ts';

/** An FTS5 table that does not store its content. */
export interface ExternalIndex {
  readonly name: string;
  readonly create: string;
  readonly columns: readonly string[];
  /** The options `content`, which is '' if it is contentless, and `content_rowid`. */
  readonly content: string;
  readonly key: string;
}

/** A hash of the words of each row that has any, in the order of the rowids. */
type RowWords = readonly { readonly rowid: bigint; readonly hash: string }[];

/**
 * A full-text index exactly as a dump has it, in a database in memory, where SQLite can compare it with any rows.
 */
export class DumpedIndex {
  readonly #index: ExternalIndex;
  readonly #sql: InternalSql;
  /** A table with a row for each occurrence of a word in the index. */
  readonly #words: string;
  /** The columns that the index reads from the content table, other than its key. */
  readonly columns: readonly string[];
  /** The rowids in the index, in ascending order. With `columnsize=0`, it lacks those of rows without a word. */
  readonly rowids: readonly Value[];
  readonly #computed: readonly string[];
  /** The dumped words, once a comparison has rebuilt the index. */
  #dumpedWords: RowWords | undefined;

  /** `inserts` fill the shadow tables. The content table lacks the columns `computed`, whose words are not compared. */
  constructor(index: ExternalIndex, inserts: readonly string[], computed: readonly string[]) {
    const { name, create, content, key } = index;
    this.#index = index;
    this.#computed = computed;
    const columns = index.columns.filter((column) => !sameName(column, key));
    this.columns = columns.filter((column) => !computed.includes(column));
    const definitions = [
      `${quoteIdentifier(key)} integer primary key`,
      ...columns.map(quoteIdentifier),
    ];
    const pages = new ForkStore(new PageStore(new SlotArena()).memory);
    // FTS5 caches the structure of an index, so the connection that replaces it cannot read it.
    const writer = openScratch(pages);
    try {
      writer.execute(`begin; create table ${quoteIdentifier(content)} (${definitions.join(', ')})`);
      writer.execute(create);
      writer.withWritableShadowTables(() => {
        for (const insert of inserts) writer.execute(insert);
      });
      writer.execute('commit');
    } finally {
      writer.close();
    }
    this.#sql = new InternalSql(openScratch(pages));
    this.#words = `temp.${quoteIdentifier(`${name}_words`)}`;
    this.#sql.connection.execute(
      `begin; create virtual table ${this.#words} using fts5vocab(main, ${quoteIdentifier(name)}, instance)`,
    );
    const listed =
      fts5Option(create, 'columnsize') === '0'
        ? `select distinct doc from ${this.#words} order by doc`
        : `select id from ${quoteIdentifier(`${name}_docsize`)} order by id`;
    this.rowids = this.#sql.rows(listed).flat();
  }

  /** Whether the index has the words of exactly these rows, each of which has a rowid and the values of `columns`. */
  async matches(rows: AsyncIterable<readonly Value[]>): Promise<boolean> {
    const index = quoteIdentifier(this.#index.name);
    await this.#setContent(rows);
    const isIntact = (): boolean => {
      this.#sql.rows(`insert into ${index} (${index}, rank) values ('integrity-check', 1)`);
      return true;
    };
    // That check is faster, but it also fails if only the totals are off, as after a REPLACE has indexed a row again.
    const hasSameWords = (): boolean => {
      const [dumped, loaded] = this.#wordsOfBoth();
      // If only computed columns have words, nothing shows which rows the index means.
      const isUnknown = this.#computed.length > 0 && dumped.length === 0 && this.rowids.length > 0;
      return !isUnknown && isDeepStrictEqual(dumped, loaded);
    };
    return (
      (this.#dumpedWords === undefined && falseIfCorrupt(isIntact)) || falseIfCorrupt(hasSameWords)
    );
  }

  /** Whether the index has exactly the words of each of these rows, possibly among those of others. */
  async includes(rows: AsyncIterable<readonly Value[]>, order: 'same' | 'any'): Promise<boolean> {
    await this.#setContent(rows);
    return falseIfCorrupt(() => {
      const both = this.#wordsOfBoth();
      const [dumped, loaded] = order === 'same' ? both : both.map(sortedByHash);
      let found = 0;
      for (const { rowid, hash } of dumped) {
        if (hash !== loaded[found]?.hash) continue;
        // A dump without rowids closes the gaps, so a row's number can only fall.
        if (order === 'any' || rowid >= loaded[found].rowid) found++;
      }
      return found === loaded.length;
    });
  }

  async #setContent(rows: AsyncIterable<readonly Value[]>): Promise<void> {
    const content = quoteIdentifier(this.#index.content);
    const columns = [this.#index.key, ...this.columns].map(quoteIdentifier);
    const insert = `replace into ${content} (${columns.join(', ')}) values (${columns.map(() => '?').join(', ')})`;
    this.#sql.rows(`delete from ${content}`);
    const statement = must(this.#sql.connection.prepareAsIs(insert));
    try {
      for await (const row of rows) {
        for (const [i, value] of row.entries()) statement.bind(i + 1, value);
        statement.step();
        statement.reset();
      }
    } finally {
      statement.release();
    }
  }

  /** Returns the words in the dump, and those of the content table, for which it rebuilds the index. */
  #wordsOfBoth(): [dumped: RowWords, loaded: RowWords] {
    const index = quoteIdentifier(this.#index.name);
    this.#dumpedWords ??= this.#wordsByRow();
    this.#sql.rows(`insert into ${index} (${index}) values ('rebuild')`);
    return [this.#dumpedWords, this.#wordsByRow()];
  }

  #wordsByRow(): RowWords {
    const places = `select doc, group_concat(concat_ws(' ', hex(term), col, offset) order by term, col, offset)
      from ${this.#words} where ifnull(col, '') not in (${this.#computed.map(quoteText).join(', ')}) group by doc order by doc`;
    return this.#sql.rows(places).map(([rowid, words]) => ({
      rowid: BigInt(`${rowid}`),
      hash: createHash('sha256').update(`${words}`).digest('base64'),
    }));
  }

  close(): void {
    this.#sql.connection.close();
  }
}

function sortedByHash(rows: RowWords): RowWords {
  return rows.toSorted((a, b) => (a.hash < b.hash ? -1 : 1));
}

function falseIfCorrupt(check: () => boolean): boolean {
  try {
    return check();
  } catch (error) {
    if (failureOf(error).rawCode === SQLITE.CORRUPT_VTAB) return false;
    throw error;
  }
}
