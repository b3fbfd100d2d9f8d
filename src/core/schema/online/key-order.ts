import type { InternalSql } from '../../engine/index.ts';
import { CopiedPages } from './copied-pages.ts';
import type { IndexKeys } from './index-keys.ts';
import type { Batch, Journal, Steps } from './journal.ts';
import { IN_RANGE } from './shadow.ts';
import { ALL_ROWS, TableTree } from './table-tree.ts';

/** For each page that a batch may read: the most rows that one statement sorts, and that an average bucket has. */
const CHUNK_ROWS = 40;
const BUCKET_ROWS = 10;

type Keys = Pick<IndexKeys, 'entries' | 'condition' | 'order'>;

/** Adjacent leaves, whose rows one statement sorts. The rowids are strings, since JSON would round them. */
interface Chunk {
  readonly low: string;
  readonly high: string;
  readonly pages: number;
  readonly rows: number;
}

/**
 * Brings the rowids of a table nearly into the order of an index, with short statements. The table must not change.
 *
 * This is a sample sort in which SQLite does all comparing. Each chunk of a run is sorted together with random samples
 * of all, which cut it into pieces. The pieces between the same two samples form a bucket, whose keys are adjacent in
 * the index. Memory holds the rowids of one run, by default up to about 15 million.
 *
 * For example, take two chunks, in which the rows 2 and 6 are drawn as samples:
 *
 *     rowid  1 2 3 4 | 5 6 7 8
 *     key    t f a m | k p c z
 *
 * Sorting each chunk together with the samples f and p, which appear as semicolons, gives three pieces of it:
 *
 *     chunk 1   3,2, ; 4,   ; 1,     (a f ; m   ; t)
 *     chunk 2   7,   ; 5,6, ; 8,     (c   ; k p ; z)
 *
 * The buckets are the columns: 3 2 7, then 4 5 6, then 1 8. Their keys are a f c, then m k p, then t z. A bucket is not
 * sorted in itself, but its keys lie on a few adjacent pages of the index, and so a batch writes only those.
 */
export class KeyOrder {
  readonly #table: string;
  readonly #keys: Keys;
  readonly #batchPages: number;
  readonly #journal: Journal;
  readonly #leaves = new CopiedPages();
  /** The rowid at which the next chunk begins. */
  #from = ALL_ROWS.low;

  constructor(table: string, keys: Keys, batchPages: number, journal: Journal) {
    this.#table = table;
    this.#keys = keys;
    this.#batchPages = batchPages;
    this.#journal = journal;
  }

  get isDone(): boolean {
    return this.#from > ALL_ROWS.high;
  }

  /** Sorts the next run, and returns its rowids bucket by bucket. */
  *nextRun(): Steps<Generator<string, void>> {
    const { chunks, samples } = yield* this.#sampleRun();
    const query = this.#sorting(samples);
    const sorted: string[] = [];
    for (const { low, high, pages } of chunks) {
      const sort = ({ sql }: Batch): string => sql.texts(query, BigInt(low), BigInt(high))[0][0];
      sorted.push(yield* this.#journal.step(pages, sort));
    }
    return inBuckets(sorted, samples.length + 1);
  }

  /** Each chunk is sorted with all samples. So a run ends when these have as many pages as a batch, or a bucket has rows. */
  *#sampleRun(): Steps<{ chunks: Chunk[]; samples: string[] }> {
    const query = `select cast(_rowid_ as text) from ${this.#table}
      where _rowid_ ${IN_RANGE} and random() % ?3 = 0 and ${this.#keys.condition}`;
    const chunks: Chunk[] = [];
    const samples: string[] = [];
    for (let pages = 0, pagesMax = this.#batchPages; !this.isDone && pages < pagesMax;) {
      const chunk = yield* this.#journal.step(0, ({ sql }) => this.#nextChunk(sql));
      const [low, high] = [BigInt(chunk.low), BigInt(chunk.high)];
      this.#from = high + 1n;
      chunks.push(chunk);
      const bucketRows = Math.min(chunk.rows, BUCKET_ROWS * this.#batchPages);
      pagesMax = Math.max(pagesMax, bucketRows);
      const draw = ({ sql }: Batch): string[] =>
        sql.texts(query, low, high, BigInt(bucketRows)).flat();
      for (const sample of yield* this.#journal.step(chunk.pages, draw)) {
        samples.push(sample);
        pages += Math.ceil(chunk.pages / chunk.rows);
      }
    }
    return { chunks, samples };
  }

  #nextChunk(sql: InternalSql): Chunk {
    let [pages, rows] = [0, 0];
    const next = this.#leaves.walk(new TableTree(sql, this.#table), this.#from, (leaf) => {
      if (2 * pages >= this.#batchPages || rows >= CHUNK_ROWS * this.#batchPages) return false;
      pages += leaf.pages;
      rows += leaf.rows;
      return true;
    });
    const high = next === undefined ? ALL_ROWS.high : next - 1n;
    return { low: `${this.#from}`, high: `${high}`, pages, rows };
  }

  /** Returns a query for the sorted rowids of a chunk, with a semicolon in the place of each sample. */
  #sorting(samples: readonly string[]): string {
    const [table, keys] = [this.#table, this.#keys];
    const both = `select *, 0 as is_sample from (${keys.entries(table, IN_RANGE)})
      union all select *, 1 from (${keys.entries(table, `in (${samples.join(', ')})`)})`;
    return `select group_concat(iif(is_sample, ';', r || ','), '') from (select r, is_sample from (${both}) order by ${keys.order}, r)`;
  }
}

/** Takes the next piece of each sorted chunk in turn. A string for each piece would take several times the memory. */
function* inBuckets(sorted: readonly string[], buckets: number): Generator<string, void> {
  const starts = sorted.map(() => 0);
  for (let left = buckets; left > 0; left--) {
    for (const [i, chunk] of sorted.entries()) {
      const end = left === 1 ? chunk.length : chunk.indexOf(';', starts[i]);
      if (end > starts[i]) yield* chunk.slice(starts[i], end - 1).split(',');
      starts[i] = end + 1;
    }
  }
}
