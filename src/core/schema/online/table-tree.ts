import { must, PAGE_SIZE_BYTES, QuorateError, SQLITE, viewOf } from '../../../common/base/index.ts';
import type { InternalSql } from '../../engine/index.ts';
import { RESERVED_BYTES_AT, TreePage } from '../../pages/index.ts';

/** The rowids from `low` to `high`, both included. */
export interface RowRange {
  readonly low: bigint;
  readonly high: bigint;
}

export const ALL_ROWS: RowRange = { low: -(2n ** 63n), high: 2n ** 63n - 1n };

/** A page of a table's b-tree, with the rowids that SQLite seeks in it. */
export interface TreeNode extends RowRange {
  readonly page: number;
}

/** An interior page has children, in the order of their rowids. A leaf has rows, which may continue on overflow pages. */
export interface NodeContent {
  readonly children: readonly TreeNode[];
  readonly rows: number;
  readonly overflows: TreePage['overflows'];
}

/** Where an interior page has the positions of its cells: https://www.sqlite.org/fileformat2.html#b_tree_pages */
const CELL_POINTERS_AT = 12;
const CELL_COUNT_AT = 3;
const ZEROES = new Uint8Array(PAGE_SIZE_BYTES);

/** The b-tree of a table, as it was when the open transaction began. Throws SQLITE_CORRUPT. */
export class TableTree {
  readonly root: TreeNode;
  readonly #sql: InternalSql;
  readonly #usableBytes: number;

  constructor(sql: InternalSql, table: string) {
    const page = sql.count`select rootpage from main.sqlite_schema where type = 'table' and name = ${table}`;
    this.#sql = sql;
    this.root = { page, ...ALL_ROWS };
    const header = must(this.#image(1));
    this.#usableBytes = header.length - header[RESERVED_BYTES_AT];
  }

  /** Reads a page of a table with rowids. */
  read({ page, low, high }: TreeNode): NodeContent {
    const { parsed, view } = this.#parse(page, true);
    const { overflows } = parsed;
    const [last, ...others] = parsed.children;
    if (last === undefined) return { children: [], rows: view.getUint16(CELL_COUNT_AT), overflows };
    let next = low;
    const children = others.map((child, i): TreeNode => {
      // A cell has the number of a child, and then the highest rowid that may be below that child.
      const key = rowidAt(view, view.getUint16(CELL_POINTERS_AT + 2 * i) + 4);
      const node = { page: child, low: next, high: key };
      next = key + 1n;
      return node;
    });
    return { children: [...children, { page: last, low: next, high }], rows: 0, overflows };
  }

  /** Returns the pages below a page of a table with rowids, in no particular order. */
  children(page: number): readonly number[] {
    return this.#parse(page, true).parsed.children;
  }

  /** Reads a page of a WITHOUT ROWID table, whose interior pages have rows too. */
  readKeys(page: number): { children: readonly number[]; rows: number } {
    const { parsed, view } = this.#parse(page, false);
    return { children: parsed.children, rows: view.getUint16(CELL_COUNT_AT) };
  }

  #parse(page: number, hasRowids: boolean): { parsed: TreePage; view: DataView } {
    const image = this.#image(page);
    const parsed = image && TreePage.read(image, page, this.#usableBytes);
    if (image === undefined || parsed?.isOfTable !== hasRowids) {
      const why = `the database is damaged: page ${page} does not belong to a table`;
      throw new QuorateError('SQLITE_CORRUPT', why, { rawCode: SQLITE.CORRUPT });
    }
    return { parsed, view: viewOf(image) };
  }

  /** Returns the numbers of a leaf's overflow pages. */
  *overflowPages({ overflows }: NodeContent): Generator<number> {
    for (const [first, bytes] of overflows) {
      let page = first;
      for (let left = bytes; left > 0 && page !== 0; left -= this.#usableBytes - 4) {
        yield page;
        page = viewOf(this.content(page)).getUint32(0);
      }
    }
  }

  /** Returns the content of a page. The page file does not store one of zeroes. */
  content(page: number): Uint8Array {
    return this.#image(page) ?? ZEROES;
  }

  #image(page: number): Uint8Array | undefined {
    const { source, pin } = this.#sql.connection;
    return source.memory.pageIn(must(pin, 'no transaction is open').version.root, page);
  }
}

/** Reads a varint of 1 to 9 bytes (7 bits each, 8 in the ninth) as a signed integer. */
function rowidAt(view: DataView, start: number): bigint {
  let value = 0n;
  for (let at = start; at < start + 8; at++) {
    const byte = view.getUint8(at);
    value = (value << 7n) | BigInt(byte & 127);
    if (byte < 128) return value;
  }
  return BigInt.asIntN(64, (value << 8n) | BigInt(view.getUint8(start + 8)));
}
