import type { TableTree } from './table-tree.ts';

/** Most pages that one count looks at for the first time. So the count of a large table takes a few batches to be exact. */
const NEW_PAGES_MAX = 256;

/** Counts the leaves of a table from the pages above them, of which it reads only those that were written. */
export class LeafCount {
  /** By page number, the number of children of the pages directly above the leaves. */
  readonly #children = new Map<number, number>();

  noteWritten(pages: readonly number[]): void {
    for (const page of pages) this.#children.delete(page);
  }

  count(tree: TableTree): number {
    let level = [tree.root.page];
    let [first] = tree.children(tree.root.page);
    if (first === undefined) return 1;
    // All leaves have the same depth.
    for ([first] = tree.children(first); first !== undefined; [first] = tree.children(first))
      level = level.flatMap((page) => tree.children(page));
    const unread = level.filter((page) => !this.#children.has(page));
    for (const page of unread.slice(0, NEW_PAGES_MAX))
      this.#children.set(page, tree.children(page).length);
    const known = level.flatMap((page) => this.#children.get(page) ?? []);
    return Math.round((known.reduce((sum, each) => sum + each) * level.length) / known.length);
  }
}
