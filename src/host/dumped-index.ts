import { createHash } from 'node:crypto';
import { failureOf, must, SQLITE, type Value } from '../common/base/index.ts';
import { fts5Option, quoteIdentifier, sameName } from '../common/sql/index.ts';
import { InternalSql } from '../core/engine/index.ts';
import { ForkStore, PageStore, SlotArena } from '../core/pages/index.ts';
import { openScratch } from './scratch-database.ts';

/** An FTS5 table with external content. */
export interface ExternalIndex {
  readonly name: string;
  readonly create: string;
  readonly columns: readonly string[];
  /** The options `content` and `content_rowid`. */
  readonly content: string;
  readonly key: string;
}

/**
 * A full-text index exactly as a dump has it, in a database in memory. No node lets SQL write shadow tables (M17), so only
 * here can SQLite say what the index contains.
 */
export class DumpedIndex {
  readonly #index: ExternalIndex;
  readonly #sql: InternalSql;
  /** A table with a row for each occurrence of a word in the index. */
  readonly #words: string;
  /** The columns of the content table, other than its key. */
  readonly columns: readonly string[];
  /** The hash of the dumped words, once a comparison has rebuilt the index. */
  #dumpedHash: string | undefined;

  /** `inserts` fill the shadow tables. */
  constructor(index: ExternalIndex, inserts: readonly string[]) {
    const { name, create, content, key } = index;
    this.#index = index;
    this.columns = index.columns.filter((column) => !sameName(column, key));
    const definitions = [
      `${quoteIdentifier(key)} integer primary key`,
      ...this.columns.map(quoteIdentifier),
    ];
    const pages = new ForkStore(new PageStore(new SlotArena()).memory);
    // FTS5 caches the structure of an index, so the connection that replaces it cannot read it.
    const writer = openScratch(pages);
    try {
      writer.execute(`begin; create table ${quoteIdentifier(content)} (${definitions.join(', ')})`);
      writer.execute(create);
      writer.withWritableShadowTables(() => {
        for (const insert of inserts) writer.execute(insert);
        // Some tools write a blob as a string if it looks like one.
        writer.execute(`update ${quoteIdentifier(`${name}_idx`)} set term = cast(term as blob)`);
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
  }

  /**
   * Returns the rowids in the index, in ascending order. With `columnsize=0`, it lacks those of rows without a word.
   * Call this before `matches`.
   */
  rowids(): Value[] {
    const { name, create } = this.#index;
    if (fts5Option(create, 'columnsize') !== '0') {
      return this.#sql
        .rows(`select id from ${quoteIdentifier(`${name}_docsize`)} order by id`)
        .flat();
    }
    return this.#sql.rows(`select distinct doc from ${this.#words} order by doc`).flat();
  }

  /** Whether the index has the words of exactly these rows, each of which has a rowid and the values of `columns`. */
  async matches(rows: AsyncIterable<readonly Value[]>): Promise<boolean> {
    const [index, content] = [this.#index.name, this.#index.content].map(quoteIdentifier);
    const insert = `replace into ${content} values (?${', ?'.repeat(this.columns.length)})`;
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
    const isIntact = (): boolean => {
      this.#sql.rows(`insert into ${index} (${index}, rank) values ('integrity-check', 1)`);
      return true;
    };
    // That check is faster, but it also fails if only the totals are off, as after a REPLACE has indexed a row again.
    const hasSameWords = (): boolean => {
      this.#dumpedHash ??= this.#hashOfWords();
      this.#sql.rows(`insert into ${index} (${index}) values ('rebuild')`);
      return this.#hashOfWords() === this.#dumpedHash;
    };
    return (
      (this.#dumpedHash === undefined && falseIfCorrupt(isIntact)) || falseIfCorrupt(hasSameWords)
    );
  }

  #hashOfWords(): string {
    const hash = createHash('sha256');
    const places = `select hex(term), group_concat(concat_ws(' ', doc, col, offset)) from ${this.#words} group by term`;
    for (const row of this.#sql.rows(places)) hash.update(`${row.join()};`);
    return hash.digest('hex');
  }

  close(): void {
    this.#sql.connection.close();
  }
}

function falseIfCorrupt(check: () => boolean): boolean {
  try {
    return check();
  } catch (error) {
    if (failureOf(error).rawCode === SQLITE.CORRUPT_VTAB) return false;
    throw error;
  }
}
