import { assert, must, PAGE_SIZE_BYTES, QuorateError } from '../../common/base/index.ts';
import type { PageMemory, Pin } from './contract.ts';
import { ForkStore } from './fork-store.ts';
import {
  headerSchema,
  headerTextEncoding,
  LOCK_BYTE_PAGE,
  pageOneProblem,
  setHeaderSchema,
} from './page-one.ts';
import type { PageStore } from './page-store.ts';
import type { SlotArena } from './slot-arena.ts';
import { ABSENT } from './slot-memory.ts';
import { WriteSet } from './write-set.ts';

const UTF8 = 1;

/** Two page buffers for comparisons, which are faster by words than by bytes. */
const left = new Int32Array(PAGE_SIZE_BYTES / 4);
const right = new Int32Array(PAGE_SIZE_BYTES / 4);
const leftBytes = new Uint8Array(left.buffer);
const rightBytes = new Uint8Array(right.buffer);

/**
 * The pages that are going to replace a database, collected beside it while it stays in use. Only pages that differ
 * from the database take memory, and only those go into the log. So returning a large database to its state of five
 * minutes ago is a small transaction.
 */
export class StagedPages {
  /** Size of the new content, in pages. */
  readonly pages: number;
  /** Number of pages that were added so far. */
  added = 0;
  readonly #arena: SlotArena;
  readonly #store: PageStore;
  /** The version of the database with which pages are compared. It supplies those that are not in `#different`. */
  readonly #base: Pin;
  readonly #different: WriteSet;

  /** Call `discard` in the end, also after `replace`. */
  constructor(store: PageStore, pages: number) {
    this.pages = pages;
    this.#arena = store.memory;
    this.#store = store;
    this.#base = store.pinPublished();
    this.#different = new WriteSet(store.memory);
  }

  /** False if the store has revoked the compared version to free memory (S5). Only `discard` may be called then. */
  get usable(): boolean {
    return this.#base.usable;
  }

  /** Number of added pages that differ from the database. */
  get differentPages(): number {
    return this.#different.numbers.length;
  }

  /** Adds the next page. Throws QuorateError NOT_A_DATABASE if page 1 does not fit (M17), and SQLITE_NOMEM. */
  add(image: Uint8Array): void {
    assert(this.added < this.pages && this.usable, 'a page that cannot be staged');
    const number = ++this.added;
    if (number === 1) checkHeader(image, this.pages);
    if (number === LOCK_BYTE_PAGE) return;
    leftBytes.set(image);
    const entry = this.#arena.find(this.#base.version.root, number);
    if (!this.#equalsLeft(entry)) this.#different.put(number, image, 0);
  }

  #equalsLeft(entry: number): boolean {
    if (entry === ABSENT) return false;
    this.#arena.copy(entry, rightBytes, 0, true);
    for (let i = 0; i < left.length; i++) if (left[i] !== right[i]) return false;
    return true;
  }

  /** Returns the complete new content as a database on which SQLite can work. Its commits are private. */
  fork(): ForkStore {
    assert(this.added === this.pages, 'staged pages are missing');
    const arena = this.#arena;
    const find = (_root: number, number: number): number =>
      this.#different.find(number) || arena.find(this.#base.version.root, number);
    const memory: PageMemory = {
      find,
      page: (entry) => arena.page(entry),
      copy: (entry, target, offset) => arena.copy(entry, target, offset, true),
      pageIn: (root, number) => {
        const entry = find(root, number);
        return entry === ABSENT ? undefined : arena.page(entry);
      },
    };
    const schema = headerSchema(must(memory.pageIn(1, 1), 'no page 1'));
    const fork = new ForkStore(memory);
    fork.begin({ root: 1, pages: this.pages, change: 1, schema, index: 0 }, this.#base);
    return fork;
  }

  /**
   * Commits the content of `fork` as the newest version of `store`, whose write lock must be free. That is another
   * store than at the beginning if the database was deleted meanwhile. Returns the number of written pages. Throws
   * SQLITE_NOMEM, and whatever `admit` throws when it is told that number; the store is unchanged then.
   */
  replace(store: PageStore, fork: ForkStore, admit: (writtenPages: number) => void): number {
    const pageOne = must(fork.memory.pageIn(1, 1), 'no page 1').slice();
    // Every connection of every node trusts its parsed schema until this number changes (M3), so it must be a new one.
    const isUnseen = store.head.pages === 0 && headerSchema(pageOne) !== 0;
    if (!isUnseen) setHeaderSchema(pageOne, store.head.schema + 1);
    const pin = store.pinHead();
    try {
      assert(store.beginWrite(pin) === 'ok', 'the write lock is taken');
      const { writeSet } = store;
      writeSet.takeFrom(this.#different);
      this.#undoLaterWrites(store);
      for (const number of fork.changedPages()) {
        fork.copyChanged(number, leftBytes.fill(0));
        writeSet.put(number, leftBytes, 0);
      }
      writeSet.put(1, pageOne, 0);
      writeSet.truncate(fork.head.pages);
      const written = writeSet.numbers.length;
      admit(written);
      store.commit(pin);
      return written;
    } finally {
      store.release(pin);
    }
  }

  /** Writes the pages that were left out as equal to the database, but that the database has changed since. */
  #undoLaterWrites({ writeSet, head }: PageStore): void {
    for (let number = 2; number <= this.pages; number++) {
      if (number === LOCK_BYTE_PAGE || writeSet.find(number) !== ABSENT) continue;
      const then = this.#arena.find(this.#base.version.root, number);
      const now = this.#arena.find(head.root, number);
      if (then === now) continue;
      this.#arena.copy(then, leftBytes, 0, true);
      // The entries also differ if a checkpoint has only moved the page into the page file.
      if (!this.#equalsLeft(now)) writeSet.put(number, leftBytes, 0);
    }
  }

  /** Frees the pages that are still staged, and the compared version. */
  discard(): void {
    this.#different.discard();
    this.#store.release(this.#base);
  }
}

function checkHeader(pageOne: Uint8Array, pages: number): void {
  const isUtf16 = headerTextEncoding(pageOne) > UTF8;
  const problem =
    pageOneProblem(pageOne, pages) ??
    (isUtf16 ? 'its text encoding is UTF-16, and only UTF-8 is supported' : undefined);
  if (problem === undefined) return;
  throw new QuorateError(
    'NOT_A_DATABASE',
    `the database to restore or copy is not usable: ${problem}`,
  );
}
