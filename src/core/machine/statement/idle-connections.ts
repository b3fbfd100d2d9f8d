import type { Connection } from '../../engine/index.ts';
import type { PageSource } from '../../pages/index.ts';

type Store = PageSource & { readonly closed: boolean };

/** The idle connections of a pool. Finding one takes no longer with thousands of databases than with one. */
export class IdleConnections<T extends { readonly connection: Connection }> {
  /** The most recently used database is last, and so is the most recently used of its connections. No list is empty. */
  readonly #byStore = new Map<Store, T[]>();
  #count = 0;
  /** With this many databases, those that were deleted or replaced are looked for. Doubling it keeps that cheap. */
  #tidyAt = 2;

  add(store: Store, pooled: T): void {
    const idle = this.#byStore.get(store) ?? [];
    idle.push(pooled);
    this.#byStore.delete(store);
    this.#byStore.set(store, idle);
    this.#count++;
    if (this.#byStore.size >= this.#tidyAt) this.#closeUseless();
  }

  #closeUseless(): void {
    for (const [store, idle] of this.#byStore)
      while (store.closed && idle.length > 0) this.#remove(store, idle, 0).connection.close();
    this.#tidyAt = 2 * Math.max(1, this.#byStore.size);
  }

  /** Removes and returns the most recently used connection to a database that `suits`. */
  take(store: Store, suits: (pooled: T) => boolean): T | undefined {
    const idle = this.#byStore.get(store) ?? [];
    const at = idle.findLastIndex(suits);
    return at < 0 ? undefined : this.#remove(store, idle, at);
  }

  /** Closes connections of the least recently used databases while memory is short. The last connection stays. */
  closeWhile(isLowOnMemory: () => boolean): void {
    while (this.#count > 1 && isLowOnMemory()) {
      const [[store, idle]] = this.#byStore;
      this.#remove(store, idle, 0).connection.close();
    }
  }

  #remove(store: Store, idle: T[], at: number): T {
    if (idle.length === 1) this.#byStore.delete(store);
    this.#count--;
    return idle.splice(at, 1)[0];
  }

  /** Forgets all connections, when their instance of SQLite is given up. */
  clear(): void {
    this.#byStore.clear();
    this.#count = 0;
  }
}
