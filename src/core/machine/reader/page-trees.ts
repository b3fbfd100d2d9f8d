import { PAGE_SIZE_BYTES, QuorateError, SQLITE } from '../../../common/base/index.ts';
import { type PageMemory, RESERVED_BYTES_AT, TreePage, type Version } from '../../pages/index.ts';

/**
 * Flag added to the number of an overflow page, which holds the rest of a long value and refers only to the next
 * overflow page. All page numbers are smaller than this flag.
 */
const OVERFLOW = 2 ** 31;

/**
 * Maps every page in one version of a database to its B-tree (a table or an index), exactly. Free pages belong to no
 * tree, although they still hold their old content. An update takes time in proportion to the pages that were written,
 * moved or freed since the previous update.
 */
export class PageTrees {
  readonly #memory: PageMemory;
  #roots: ReadonlySet<number> = new Set();
  /** Each page's parent, plus the OVERFLOW flag for an overflow page. A root is its own parent; 0 = a free page. */
  #parents = new Uint32Array(0);
  #usableBytes = PAGE_SIZE_BYTES;

  constructor(memory: PageMemory) {
    this.#memory = memory;
  }

  /**
   * Updates the map from pages to B-trees, from version `before` (undefined at first) to `next`. `changed` lists the
   * pages that differ, and `trees` the root pages. Throws SQLITE_CORRUPT, after which the map is unusable.
   */
  update(
    before: Version | undefined,
    next: Version,
    changed: Iterable<number>,
    trees: ReadonlySet<number>,
  ): void {
    // An empty database has no pages, not even the one of its schema.
    const roots: ReadonlySet<number> = next.pages === 0 ? new Set() : trees;
    const header = this.#memory.pageIn(next.root, 1);
    if (header !== undefined) this.#usableBytes = PAGE_SIZE_BYTES - header[RESERVED_BYTES_AT];
    this.#grow(next.pages);
    const known = [...changed].filter((page) => this.#parents[page] !== 0);
    const orphans = before === undefined ? new Set<number>() : this.#detach(before, known, roots);
    this.#attach(next, known, orphans, roots);
    if (before !== undefined) this.#forget(before, orphans);
    this.#roots = roots;
  }

  /** Returns the roots of the trees that contain these pages. */
  treesOf(pages: Iterable<number>): Set<number> {
    const tops = new Map<number, number>();
    const trees = new Set<number>();
    for (const page of pages) if (this.#parents[page] !== 0) trees.add(this.#top(page, tops));
    return trees;
  }

  #grow(pages: number): void {
    if (pages < this.#parents.length) return;
    const above = new Uint32Array(Math.ceil(pages * 1.25) + 1);
    above.set(this.#parents);
    this.#parents = above;
  }

  /** Detaches the former children of changed pages, and the roots of dropped trees. Returns the detached pages. */
  #detach(before: Version, known: readonly number[], roots: ReadonlySet<number>): Set<number> {
    const orphans = new Set<number>();
    for (const root of this.#roots) if (!roots.has(root)) orphans.add(root);
    for (const page of known) {
      for (const below of this.#childrenOf(before, page)) orphans.add(below);
    }
    for (const page of orphans) this.#parents[page % OVERFLOW] = 0;
    return orphans;
  }

  /** Records the new parent of each page that a changed page refers to, and removes it from the orphans (`orphans`). */
  #attach(
    next: Version,
    known: readonly number[],
    orphans: Set<number>,
    roots: ReadonlySet<number>,
  ): void {
    // Postpone changed pages whose ancestor has lost its parent. They are read only if it gets a new one.
    const tops = new Map<number, number>();
    const waiting = new Map<number, number[]>();
    const ready: number[] = [];
    for (const page of known) {
      const top = this.#top(page, tops);
      if (this.#parents[top] !== 0) ready.push(page);
      else if (!waiting.get(top)?.push(page)) waiting.set(top, [page]);
    }
    let placed = 0;
    const place = (reference: number, above: number): void => {
      const page = reference % OVERFLOW;
      if (page === 0 || page > next.pages || ++placed > next.pages) throw damaged(page);
      this.#parents[page] = above + (reference - page);
      if (orphans.delete(reference)) {
        // The page has moved with its subtree, so only the changed pages below it need to be read again.
        for (const changed of waiting.get(page) ?? []) ready.push(changed);
        return;
      }
      orphans.delete(reference < OVERFLOW ? page + OVERFLOW : page);
      ready.push(page);
    };
    for (const root of roots) if (this.#parents[root] !== root) place(root, root);
    for (let page = ready.pop(); page !== undefined; page = ready.pop()) {
      for (const below of this.#childrenOf(next, page)) place(below, page);
    }
  }

  /** Marks the descendants of freed pages as free, unless they have a new parent. */
  #forget(before: Version, free: Iterable<number>): void {
    const waiting = [...free];
    for (let free = waiting.pop(); free !== undefined; free = waiting.pop()) {
      const page = free % OVERFLOW;
      for (const below of this.#childrenOf(before, page, free !== page)) {
        if (this.#parents[below % OVERFLOW] !== page + (below - (below % OVERFLOW))) continue;
        this.#parents[below % OVERFLOW] = 0;
        waiting.push(below);
      }
    }
  }

  /**
   * Follows references upwards from a page. Returns the root of its tree, or the first page on the way that belongs to
   * no tree. `tops` caches results, since the pages of a long value form a long chain.
   */
  #top(page: number, tops: Map<number, number>): number {
    const path: number[] = [];
    let at = page;
    let top = tops.get(at);
    while (top === undefined) {
      path.push(at);
      const above = this.#parents[at] % OVERFLOW;
      top = above === 0 || above === at ? at : tops.get(above);
      at = above;
    }
    for (const below of path) tops.set(below, top);
    return top;
  }

  /** Returns the children of a page in a version. Overflow pages have the OVERFLOW flag. */
  #childrenOf(
    { root }: Version,
    page: number,
    isOverflow = this.#parents[page] >= OVERFLOW,
  ): readonly number[] {
    const image = this.#memory.pageIn(root, page);
    if (isOverflow) {
      // The last page of a value may consist of zeroes, and the page file does not store such pages.
      if (image === undefined) return [];
      const next = new DataView(image.buffer, image.byteOffset).getUint32(0);
      return next === 0 ? [] : [next + OVERFLOW];
    }
    const node = image && TreePage.read(image, page, this.#usableBytes);
    if (node === undefined) throw damaged(page);
    for (const [first] of node.overflows) node.children.push(first + OVERFLOW);
    return node.children;
  }
}

function damaged(page: number): QuorateError {
  const text = `the database is damaged: page ${page} is missing, unreadable or used twice`;
  return new QuorateError('SQLITE_CORRUPT', text, { rawCode: SQLITE.CORRUPT });
}
