import { headerFreePages } from './page-one.ts';

/** Page counts of all databases of a node, by which it plans checkpoints and disk space. The stores update them. */
export class PageUsage {
  /** Size of the newest versions, committed or not. */
  dataPages = 0;
  /** Those of `dataPages` that are on SQLite's free lists. */
  freePages = 0;
  /** Pages that log entries have changed since the start. A page counts once for each entry. */
  changedPages = 0;
  /** Like `changedPages`, but a page counts only once between two checkpoints. */
  dirtiedPages = 0;
}

/** Keeps one database's part of `PageUsage` up to date. */
export class StoreUsage {
  readonly #all: PageUsage;
  #pages = 0;
  /** Length of this database's free list. Only this class changes it. */
  freePages = 0;
  /** Generation of the version with which the last checkpoint began. */
  checkpointGeneration = 0;
  #dirtied = 0;

  constructor(all: PageUsage) {
    this.#all = all;
  }

  resized(pages: number, pageOne?: Uint8Array): void {
    const freePages = pageOne === undefined ? 0 : headerFreePages(pageOne);
    this.#all.dataPages += pages - this.#pages;
    this.#all.freePages += freePages - this.freePages;
    this.#pages = pages;
    this.freePages = freePages;
  }

  /** Notes that a page of generation `born` was replaced; 0 = the page is new, or was in the page file. */
  replaced(born: number): void {
    if (born <= this.checkpointGeneration) this.#dirtied++;
  }

  /** Returns how many pages have become dirty since the last call. */
  takeDirtied(): number {
    const dirtied = this.#dirtied;
    this.#dirtied = 0;
    return dirtied;
  }

  /** Changes count only once they are committed, since no checkpoint can write them earlier. */
  committed(changed: number, dirtied = this.takeDirtied()): void {
    this.#all.changedPages += changed;
    this.#all.dirtiedPages += dirtied;
  }
}
