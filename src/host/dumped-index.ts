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
  /** The columns of the content table, other than its key. */
  readonly columns: readonly string[];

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
    this.#sql.connection.execute('begin');
  }

  /** Returns the rowids in the index, in ascending order. With `columnsize=0`, it lacks those of rows without a word. */
  rowids(): Value[] {
    const { name, create } = this.#index;
    if (fts5Option(create, 'columnsize') !== '0') {
      return this.#sql
        .rows(`select id from ${quoteIdentifier(`${name}_docsize`)} order by id`)
        .flat();
    }
    const words = `temp.${quoteIdentifier(`${name}_words`)}`;
    this.#sql.connection.execute(
      `create virtual table ${words} using fts5vocab(main, ${quoteIdentifier(name)}, instance)`,
    );
    return this.#sql.rows(`select distinct doc from ${words} order by doc`).flat();
  }

  /** Whether the index is that of exactly these rows, each of which has a rowid and the values of `columns`. */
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
    try {
      this.#sql.rows(`insert into ${index} (${index}, rank) values ('integrity-check', 1)`);
      return true;
    } catch (error) {
      if (failureOf(error).rawCode === SQLITE.CORRUPT_VTAB) return false;
      throw error;
    }
  }

  close(): void {
    this.#sql.connection.close();
  }
}
