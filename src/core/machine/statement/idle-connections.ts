import type { Connection } from '../../engine/index.ts';
import type { PageSource } from '../../pages/index.ts';

/** The idle connections of a pool. Finding one takes no longer with thousands of databases than with one. */
export class IdleConnections<T extends { readonly connection: Connection }> {
  /** The most recently used database is last, and so is the most recently used of its connections. No list is empty. */
  readonly #byStore = new Map<PageSource, T[]>();
  #count = 0;

  add(store: PageSource, pooled: T): void {
    const idle = this.#byStore.get(store) ?? [];
    idle.push(pooled);
    this.#byStore.delete(store);
    this.#byStore.set(store, idle);
    this.#count++;
  }

  /** Removes and returns the most recently used connection to a database that `suits`. */
  take(store: PageSource, suits: (pooled: T) => boolean): T | undefined {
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

  #remove(store: PageSource, idle: T[], at: number): T {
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
