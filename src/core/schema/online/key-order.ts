import type { InternalSql } from '../../engine/index.ts';
import type { BatchBudget } from './batch-budget.ts';
import { CopiedPages } from './copied-pages.ts';
import type { IndexKeys } from './index-keys.ts';
import { IN_RANGE } from './shadow.ts';
import { ALL_ROWS, type RowRange, TableTree } from './table-tree.ts';

/** One statement sorts up to this many rows for each page that a batch may read. */
const ROWS_PER_PAGE = 10;

/** The transaction in which a step runs. */
export interface Batch {
  readonly sql: InternalSql;
  readonly budget: BatchBudget;
}

/** Work in short steps. Before each, it yields the number of pages that the step reads, and is given a batch for it. */
export type Steps<Result = void> = Generator<number, Result, Batch>;

/** Adjacent leaves, whose rows one statement sorts. */
interface Chunk extends RowRange {
  readonly pages: number;
  readonly rows: number;
}

/** A chunk with the rowid of a random row that the index has. */
interface SampledChunk extends Chunk {
  readonly sample: string;
}

/**
 * Brings the rowids of a table nearly into the order of an index, with short statements. The table must not change.
 *
 * This is a sample sort in which SQLite does all comparing. Each chunk of a run is sorted together with the samples of
 * all, which cut it into pieces. The pieces between the same two samples form a bucket, whose keys are adjacent in the
 * index. Memory holds the rowids of one run, by default about 1.5 million.
 */
export class KeyOrder {
  readonly #table: string;
  readonly #keys: IndexKeys;
  readonly #batchPages: number;
  readonly #leaves = new CopiedPages();
  /** The rowid at which the next chunk begins; undefined = none is left. */
  #from: bigint | undefined = ALL_ROWS.low;

  constructor(table: string, keys: IndexKeys, batchPages: number) {
    this.#table = table;
    this.#keys = keys;
    this.#batchPages = batchPages;
  }

  get isDone(): boolean {
    return this.#from === undefined;
  }

  /** Returns the buckets of the next run. Each of their pieces has rowids, each followed by a comma. */
  *nextRun(): Steps<string[][]> {
    const chunks = yield* this.#sampleRun();
    const query = this.#sorting(chunks.map(({ sample }) => sample));
    const buckets = Array.from({ length: chunks.length + 1 }, (): string[] => []);
    for (const { low, high, pages } of chunks) {
      const { sql } = yield pages;
      const [[rowids]] = sql.texts(query, low, high);
      for (const [i, piece] of rowids.split(';').entries()) buckets[i].push(piece);
    }
    return buckets;
  }

  /** A run ends when its samples take as many pages as a batch may read. */
  *#sampleRun(): Steps<SampledChunk[]> {
    const query = `select cast(_rowid_ as text) from ${this.#table}
      where _rowid_ ${IN_RANGE} and ${this.#keys.condition} order by random() limit 1`;
    const chunks: SampledChunk[] = [];
    for (let pages = 0; this.#from !== undefined && pages < this.#batchPages; ) {
      const chunk = this.#nextChunk(yield 0, this.#from);
      const { sql } = yield chunk.pages;
      const [[sample] = []] = sql.texts(query, chunk.low, chunk.high);
      if (sample === undefined) continue;
      chunks.push({ ...chunk, sample });
      pages += Math.ceil(chunk.pages / chunk.rows);
    }
    return chunks;
  }

  #nextChunk({ sql }: Batch, low: bigint): Chunk {
    let [pages, rows] = [0, 0];
    this.#from = this.#leaves.walk(new TableTree(sql, this.#table), low, (leaf) => {
      if (2 * pages >= this.#batchPages || rows >= ROWS_PER_PAGE * this.#batchPages) return false;
      pages += leaf.pages;
      rows += leaf.rows;
      return true;
    });
    return { low, high: this.#from === undefined ? ALL_ROWS.high : this.#from - 1n, pages, rows };
  }

  /** Returns a query for the sorted rowids of a chunk, with a semicolon in the place of each sample. */
  #sorting(samples: readonly string[]): string {
    const [table, keys] = [this.#table, this.#keys];
    const both = `select *, 0 as is_sample from (${keys.entries(table, IN_RANGE)})
      union all select *, 1 from (${keys.entries(table, `in (${samples.join(', ')})`)})`;
    return `select group_concat(iif(is_sample, ';', r || ','), '') from (select r, is_sample from (${both}) order by ${keys.order}, r)`;
  }
}
