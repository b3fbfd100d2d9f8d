import { TaskQueue } from '../../../common/base/index.ts';
import { isFull, storeMismatch } from '../../log/index.ts';
import type { NodeContext } from '../context.ts';

/**
 * Remembers the last entry that did not fit this node's data, or that of a follower, until a later backup exists (M33).
 * After the repair, nothing else in the directory shows that the archived log cannot be applied.
 */
export class MismatchRecord {
  readonly #node: NodeContext;
  /** 0 = none. Only this class changes it. */
  index: number;
  #backedUpTo = 0;
  #stored: number;
  readonly writes = new TaskQueue();

  constructor(node: NodeContext, stored: number) {
    this.#node = node;
    this.index = stored;
    this.#stored = stored;
  }

  found(index: number): void {
    this.index = Math.max(this.index, index);
    this.#storeSoon();
  }

  /** Call this when a backup is known to contain the entry at `index`. */
  backedUp(index: number): void {
    this.#backedUpTo = Math.max(this.#backedUpTo, index);
    this.#storeSoon();
  }

  /** Call this before a snapshot replaces the data. Throws DISK_FULL, DISK_FAILED. */
  store(): Promise<void> {
    return this.writes.run(() => this.#store());
  }

  get #outstanding(): number {
    return this.index > this.#backedUpTo ? this.index : 0;
  }

  /** After a full disk, the next request for a snapshot or report of the backups tries again. */
  #storeSoon(): void {
    if (this.#outstanding === this.#stored || this.#node.stopping) return;
    this.store().catch((error: unknown) => {
      if (!isFull(error)) this.#node.fatal(error);
    });
  }

  async #store(): Promise<void> {
    const index = this.#outstanding;
    if (index === this.#stored) return;
    await storeMismatch(this.#node.options.disk, index);
    this.#stored = index;
  }
}
