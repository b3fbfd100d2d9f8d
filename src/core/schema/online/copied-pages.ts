import type { RowRange, TableTree, TreeNode } from './table-tree.ts';

/** What is known of a subtree. A number is a leaf with that many rows, all copied. Undefined = nothing. */
type Known = Branch | number | undefined;

/** An interior page as it was at the last visit. Its children are in arrays, since there is one for each leaf. */
interface Branch {
  readonly pages: Uint32Array;
  readonly lows: BigInt64Array;
  readonly highs: BigInt64Array;
  readonly below: Known[];
  /** False if the page was never visited, and this only holds what is known of its range from other pages. */
  readonly isPage: boolean;
  /** Whether all leaves below it were copied at that visit, and the number of rows in those that were. */
  isComplete: boolean;
  rows: number;
  /** Number of leaves below it; undefined = not counted since the last visit. Only a complete branch has it. */
  leaves?: number | undefined;
}

interface Subtree extends TreeNode {
  readonly known: Known;
}

/** A leaf of a table. Its `pages` include those of overflow. */
export interface Leaf extends TreeNode {
  readonly pages: number;
  readonly overflow: readonly number[];
  readonly rows: number;
}

/** Returns true if the leaf counts as copied from now on, until `noteWritten` names it. */
type CopyLeaf = (leaf: Leaf) => boolean;

interface Walk {
  readonly tree: TableTree;
  readonly from: bigint;
  readonly copy: CopyLeaf;
  stoppedAt: bigint | undefined;
}

/**
 * Knows which leaves of a table's b-tree are copied, and have not been written since, so that no write is lost (MI17).
 *
 * It is told the numbers of the pages that each commit writes. That catches every change, whichever statement, trigger,
 * thread or client has made it, and costs writers no SQL. A row that was never copied and one that has changed are the
 * same case, so a bulk write only adds batches.
 */
export class CopiedPages {
  #root: Known;
  /** By page number: the page that referred to it at the last visit, and whether it or one below it was written since. */
  #parents = new Uint32Array(0);
  #written = new Uint8Array(0);

  /** Number of rows that were copied at the end of the last walk. */
  get rows(): number {
    return rowsOf(this.#root);
  }

  /** Returns the number of leaves that are copied, and have not been written since. */
  countLeaves(page: number, known: Known = this.#root): number {
    if (typeof known !== 'object') return this.#isCopied(page, known) ? 1 : 0;
    const isCopied = this.#isCopied(page, known);
    if (isCopied && known.leaves !== undefined) return known.leaves;
    const leaves = known.below.reduce<number>(
      (sum, below, i) =>
        below === undefined ? sum : sum + this.countLeaves(known.pages[i], below),
      0,
    );
    if (isCopied) known.leaves = leaves;
    return leaves;
  }

  noteWritten(pages: readonly number[]): void {
    const written = this.#written;
    for (const page of pages) {
      for (let at = page; at !== 0 && written[at] === 0; at = this.#parents[at]) written[at] = 1;
    }
  }

  /**
   * Calls `copy` for the leaves from rowid `from` on that need it, until it returns false. Returns the rowid at which to
   * go on; undefined = none is left. If the transaction does not commit, this object must not be used again.
   */
  walk(tree: TableTree, from: bigint, copy: CopyLeaf): bigint | undefined {
    const walk: Walk = { tree, from, copy, stoppedAt: undefined };
    this.#root = this.#visit(walk, tree.root, this.#root);
    return walk.stoppedAt;
  }

  #isCopied(page: number, known: Known): boolean {
    return (typeof known === 'number' || known?.isComplete === true) && this.#written[page] === 0;
  }

  #visit(walk: Walk, node: TreeNode, known: Known): Known {
    if (this.#isCopied(node.page, known)) return known;
    if (typeof known === 'object' && known.isPage && this.#written[node.page] === 0)
      return this.#descend(walk, node.page, known);
    const content = walk.tree.read(node);
    this.#adopt(node.page);
    if (content.children.length > 0) {
      const children = content.children.map((child) => ({
        ...child,
        known: knownOf(child, known),
      }));
      // A child that has come from another page may need no visit, but its writes must now mark this page.
      for (const child of children)
        if (child.known !== undefined) this.#parents[child.page] = node.page;
      return this.#descend(walk, node.page, branchOf(children, true));
    }
    const overflow = [...walk.tree.overflowPages(content)];
    for (const page of overflow) {
      this.#adopt(page);
      this.#parents[page] = node.page;
    }
    const { page, low, high } = node;
    const { rows } = content;
    if (walk.copy({ page, low, high, pages: 1 + overflow.length, overflow, rows })) return rows;
    walk.stoppedAt = node.low;
    return undefined;
  }

  #descend(walk: Walk, parent: number, branch: Branch): Branch {
    const { pages, lows, highs, below } = branch;
    branch.isComplete = true;
    branch.rows = 0;
    branch.leaves = undefined;
    for (const [i, page] of pages.entries()) {
      if (
        !this.#isCopied(page, below[i]) &&
        walk.stoppedAt === undefined &&
        highs[i] >= walk.from
      ) {
        below[i] = this.#visit(walk, { page, low: lows[i], high: highs[i] }, below[i]);
        this.#parents[page] = parent;
      }
      branch.isComplete &&= this.#isCopied(page, below[i]);
      branch.rows += rowsOf(below[i]);
    }
    return branch;
  }

  /** Notes that the present content of a page is being visited. */
  #adopt(page: number): void {
    if (page >= this.#written.length) {
      const [parents, written] = [new Uint32Array(2 * page), new Uint8Array(2 * page)];
      parents.set(this.#parents);
      written.set(this.#written);
      this.#parents = parents;
      this.#written = written;
    }
    this.#written[page] = 0;
  }
}

/**
 * Returns what `old`, the last view of a page, knows of one of its present children. A subtree stays known only if it has
 * the same page and range: SQLite moves and frees pages unwritten. As a table grows, SQLite also spreads the leaves over
 * other parents. Such a parent inherits the subtrees in its range, which are checked in the same way when it is visited.
 */
function knownOf(child: TreeNode, old: Known): Known {
  const found = subtreesIn(child, old);
  if (found.length === 0) return undefined;
  const [{ page, low, high, known }] = found;
  const isSame = page === child.page && low === child.low && high === child.high;
  return isSame ? known : branchOf(found, false);
}

/** Returns the largest known subtrees that lie wholly in a range. */
function subtreesIn(range: RowRange, known: Known): Subtree[] {
  if (typeof known !== 'object') return [];
  const { pages, lows, highs, below } = known;
  const found: Subtree[] = [];
  for (let i = firstAtLeast(highs, range.low); i < pages.length && lows[i] <= range.high; i++) {
    if (lows[i] < range.low || highs[i] > range.high) found.push(...subtreesIn(range, below[i]));
    else if (below[i] !== undefined)
      found.push({ page: pages[i], low: lows[i], high: highs[i], known: below[i] });
  }
  return found;
}

function firstAtLeast(sorted: BigInt64Array, value: bigint): number {
  let [low, high] = [0, sorted.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (sorted[middle] < value) low = middle + 1;
    else high = middle;
  }
  return low;
}

function branchOf(subtrees: readonly Subtree[], isPage: boolean): Branch {
  return {
    pages: Uint32Array.from(subtrees, ({ page }) => page),
    lows: BigInt64Array.from(subtrees, ({ low }) => low),
    highs: BigInt64Array.from(subtrees, ({ high }) => high),
    below: subtrees.map(({ known }) => known),
    isPage,
    isComplete: false,
    rows: subtrees.reduce((sum, { known }) => sum + rowsOf(known), 0),
  };
}

function rowsOf(known: Known): number {
  return typeof known === 'object' ? known.rows : (known ?? 0);
}
