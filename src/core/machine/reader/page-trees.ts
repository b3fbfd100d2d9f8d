import { PAGE_SIZE_BYTES, QuorateError, SQLITE, THRESHOLDS } from '../../../common/base/index.ts';
import {
  headerFirstTrunk,
  type PageMemory,
  RESERVED_BYTES_AT,
  TreePage,
  type Version,
} from '../../pages/index.ts';

/**
 * Flag added to the number of an overflow page, which holds the rest of a long value and refers only to the next
 * overflow page. All page numbers are smaller than this flag.
 */
const OVERFLOW = 2 ** 31;

/**
 * Maps the pages in one version of a database to their B-trees (tables and indexes). Reading a whole database would
 * hold up other reads for seconds, so the map begins with the roots and their children, and grows only when a changed
 * page is not in it. What it has is exact: free pages belong to no tree, although they still hold their old content. An
 * update takes time in proportion to the pages that were written, moved or freed since the previous update.
 */
export class PageTrees {
  readonly #memory: PageMemory;
  #roots: ReadonlySet<number> = new Set();
  /** Each page's parent, plus the OVERFLOW flag for an overflow page. A root is its own parent; 0 = free or unknown. */
  #parents = new Uint32Array(0);
  /** 1 for a page that was read, so that all of its children are in the map. Otherwise none of them is. */
  #isRead = new Uint8Array(0);
  /**
   * The parent of each unread page is in one of these sets. Those in `#lower` have only leaves or overflow pages below
   * them. They are explored last, since the few interior pages already tell to which tree each leaf belongs.
   */
  readonly #upper = new Set<number>();
  readonly #lower = new Set<number>();
  #usableBytes = PAGE_SIZE_BYTES;

  constructor(memory: PageMemory) {
    this.#memory = memory;
  }

  /**
   * Updates the map from pages to B-trees, from version `before` (undefined at first) to `next`. `changed` lists the
   * pages that differ, and `trees` the root pages. Returns the roots of the trees that may contain a changed page.
   * Throws SQLITE_CORRUPT, after which the map is unusable.
   */
  update(
    before: Version | undefined,
    next: Version,
    changed: Iterable<number>,
    trees: ReadonlySet<number>,
  ): Set<number> {
    // An empty database has no pages, not even the one of its schema.
    const roots: ReadonlySet<number> = next.pages === 0 ? new Set() : trees;
    const header = this.#memory.pageIn(next.root, 1);
    if (header !== undefined) this.#usableBytes = PAGE_SIZE_BYTES - header[RESERVED_BYTES_AT];
    this.#grow(next.pages);
    const pages = new Set(changed);
    const known = [...pages].filter((page) => this.#parents[page] !== 0);
    const orphans = before === undefined ? new Set<number>() : this.#detach(before, known, roots);
    this.#attach(next, pages, known, orphans, roots);
    if (before !== undefined) this.#forget(before, orphans);
    this.#roots = roots;
    const unknown = new Set([...pages].filter((page) => this.#parents[page] === 0));
    if (header !== undefined) this.#removeFree(next, headerFirstTrunk(header), unknown);
    this.#explore(next, unknown);
    // A page that is still unknown may be below any unread page (TOLD).
    return this.#treesOf(unknown.size === 0 ? pages : [...pages, ...this.#upper, ...this.#lower]);
  }

  /** Returns the roots of the trees that contain these pages. */
  #treesOf(pages: Iterable<number>): Set<number> {
    const tops = new Map<number, number>();
    const trees = new Set<number>();
    for (const page of pages) if (this.#parents[page] !== 0) trees.add(this.#top(page, tops));
    return trees;
  }

  #grow(pages: number): void {
    if (pages < this.#parents.length) return;
    const length = Math.ceil(pages * 1.25) + 1;
    const [parents, isRead] = [new Uint32Array(length), new Uint8Array(length)];
    parents.set(this.#parents);
    isRead.set(this.#isRead);
    this.#parents = parents;
    this.#isRead = isRead;
  }

  /** Detaches the former children of changed pages, and the roots of dropped trees. Returns the detached pages. */
  #detach(before: Version, known: readonly number[], roots: ReadonlySet<number>): Set<number> {
    const orphans = new Set<number>();
    for (const root of this.#roots) if (!roots.has(root)) orphans.add(root);
    for (const page of known) {
      if (this.#isRead[page] === 0) continue;
      for (const below of this.#childrenOf(before, page)) orphans.add(below);
    }
    for (const page of orphans) this.#parents[page % OVERFLOW] = 0;
    return orphans;
  }

  /** Records the new parent of each page that a changed page refers to, and removes it from the orphans (`orphans`). */
  #attach(
    next: Version,
    changed: ReadonlySet<number>,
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
      const isRead = this.#isRead[page] === 1;
      if (isRead && orphans.delete(reference)) {
        // The page has moved with its subtree, so only the changed pages below it need to be read again.
        for (const below of waiting.get(page) ?? []) ready.push(below);
        return;
      }
      orphans.delete(page);
      orphans.delete(page + OVERFLOW);
      if (isRead || page === above || changed.has(page)) ready.push(page);
      else this.#exploreLater(above, reference);
    };
    for (const root of roots) if (this.#parents[root] !== root) place(root, root);
    for (let page = ready.pop(); page !== undefined; page = ready.pop()) {
      this.#isRead[page] = 1;
      for (const below of this.#childrenOf(next, page)) place(below, page);
    }
  }

  /** Notes that a child of `parent` has not been read. */
  #exploreLater(parent: number, child: number): void {
    if (!this.#lower.has(parent)) (child < OVERFLOW ? this.#upper : this.#lower).add(parent);
  }

  /** Marks the descendants of freed pages as free, unless they have a new parent. */
  #forget(before: Version, free: Iterable<number>): void {
    const waiting = [...free];
    for (let free = waiting.pop(); free !== undefined; free = waiting.pop()) {
      const page = free % OVERFLOW;
      if (this.#isRead[page] === 0) continue;
      this.#isRead[page] = 0;
      this.#upper.delete(page);
      this.#lower.delete(page);
      for (const below of this.#childrenOf(before, page, free !== page)) {
        if (this.#parents[below % OVERFLOW] !== page + (below - (below % OVERFLOW))) continue;
        this.#parents[below % OVERFLOW] = 0;
        waiting.push(below);
      }
    }
  }

  /**
   * Removes free pages from `unknown`. SQLite frees and reuses pages at the beginning of its free list, so the search
   * ends with the first trunk page that has not changed: https://www.sqlite.org/fileformat2.html#the_freelist
   */
  #removeFree({ root }: Version, firstTrunk: number, unknown: Set<number>): void {
    for (let trunk = firstTrunk; trunk !== 0 && unknown.size > 0;) {
      const hasChanged = unknown.delete(trunk);
      // The page file does not store a page of zeroes, which is a last trunk without leaves.
      const image = this.#memory.pageIn(root, trunk);
      if (image === undefined) return;
      const view = new DataView(image.buffer, image.byteOffset, image.length);
      const end = Math.min(8 + 4 * view.getUint32(4), image.length);
      for (let at = 8; at < end; at += 4) unknown.delete(view.getUint32(at));
      trunk = hasChanged ? view.getUint32(0) : 0;
    }
  }

  /** Reads further pages until those in `unknown` are found, and removes these. Reads only a few in each call. */
  #explore(version: Version, unknown: Set<number>): void {
    let reads = 0;
    while (unknown.size > 0) {
      const parents = this.#upper.size > 0 ? this.#upper : this.#lower;
      const [parent] = parents;
      if (parent === undefined) return;
      const unread = this.#childrenOf(version, parent)
        .map((below) => below % OVERFLOW)
        .filter((page) => this.#isRead[page] === 0);
      for (const page of unread) {
        if (THRESHOLDS.exploredPages.isReachedBy(reads++)) return;
        const children = this.#read(version, page);
        for (const below of children) unknown.delete(below % OVERFLOW);
        if (parents === this.#lower || children.some((below) => below < OVERFLOW)) continue;
        // All leaves of a B-tree are at the same depth, so the siblings of this one are leaves too.
        this.#lower.add(parent);
        break;
      }
      parents.delete(parent);
    }
  }

  /** Adds the children of an unread page to the map, and returns them. */
  #read(version: Version, page: number): readonly number[] {
    const children = this.#childrenOf(version, page);
    this.#isRead[page] = 1;
    for (const reference of children) {
      const child = reference % OVERFLOW;
      if (child === 0 || child > version.pages || this.#parents[child] !== 0) throw damaged(child);
      this.#parents[child] = page + (reference - child);
      this.#exploreLater(page, reference);
    }
    return children;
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
