import type { Port } from '../../common/base/index.ts';
import type { ReadStoredPage } from '../../common/cluster/index.ts';
import { SharedPageReader, SlotMemory } from '../pages/index.ts';
import type { DirectoryMessage, ReadableStore, ReaderDirectory } from './store-directory.ts';

/** Gives a reader thread the SQL thread's databases, in shared memory that is announced before it is used (S7). */
export class SharedDirectory implements ReaderDirectory {
  readonly #port: Port<never, DirectoryMessage>;
  readonly #memory = new SlotMemory();
  readonly #stores = new Map<string, SharedPageReader>();

  /**
   * `readPlace` reads pages that are only in the page file (see `SlotMemory`). `known` comes from the directory that
   * read `port` before.
   */
  constructor(
    port: Port<never, DirectoryMessage>,
    readPlace?: ReadStoredPage,
    known: readonly DirectoryMessage[] = [],
  ) {
    this.#port = port;
    if (readPlace !== undefined) this.#memory.readPlace = readPlace;
    // If a page lies in an unknown block of shared memory, read the pending messages: one of them delivers that block.
    this.#memory.onMissingPart = () => port.drain();
    for (const message of known) this.#take(message);
    port.onMessage((message) => this.#take(message));
  }

  /** Returns messages that amount to all that were read so far, so that another thread can take the port over. */
  known(): DirectoryMessage[] {
    const stores = [...this.#stores].map(
      ([name, { shared }]): DirectoryMessage => ({ kind: 'store', name, store: shared }),
    );
    return [...this.#memory.parts, ...stores];
  }

  #take(message: DirectoryMessage): void {
    if (message.kind === 'store') {
      this.#stores.set(message.name, new SharedPageReader(this.#memory, message.store));
    } else if (message.kind === 'store-removed') this.#stores.delete(message.name);
    else this.#memory.add(message);
  }

  find(name: string): ReadableStore | undefined {
    const known = this.#stores.get(name);
    // A database is closed only after its replacement was announced, so pending messages will bring the new one.
    if (known !== undefined && !known.closed) return known;
    this.#port.drain();
    return this.#stores.get(name);
  }
}
