import { assert } from '../../common/base/index.ts';
import { ABSENT } from './slot-memory.ts';

/** Memory for the pages that a transaction writes. */
export interface WriteMemory {
  /**
   * Copies the image at `offset` of `source` into `slot`, or into a new slot if `slot` is ABSENT. Returns the slot that
   * now holds the image, which may differ from `slot`.
   */
  put(slot: number, source: Uint8Array, offset: number, pageNumber: number): number;
  free(slot: number): void;
}

/** A pin that can hold the write lock. */
interface Writer {
  writes: boolean;
}

/**
 * Pages that the running write transaction has written and not committed. Only the writer sees them. If SQLite writes a
 * page several times, as when its cache spills, only the newest copy is kept.
 */
export class WriteSet {
  readonly #arena: WriteMemory;
  #slots = new Int32Array(16);
  #numbers: number[] = [];
  #pages = 0;
  #floor = 0;
  /** The holder of the write lock; undefined = no write transaction is running. Only this class sets it. */
  writer: Writer | undefined;

  constructor(arena: WriteMemory) {
    this.#arena = arena;
  }

  /** Numbers of the written pages, in the order of their first write. */
  get numbers(): readonly number[] {
    return this.#numbers;
  }

  /** Size of the database as the writer sees it, in pages. */
  get pages(): number {
    return this.#pages;
  }

  /** Smallest size in pages that the database had in this transaction. Later pages are empty unless written again. */
  get floor(): number {
    return this.#floor;
  }

  /** Gives the write lock to `writer`, for a transaction on a database of `pages` pages. */
  lock(writer: Writer, pages: number): void {
    this.writer = writer;
    writer.writes = true;
    this.begin(pages);
  }

  /** Releases the write lock and drops uncommitted pages. Returns false, and does nothing, unless `writer` has the lock. */
  unlock(writer: Writer): boolean {
    if (this.writer !== writer) return false;
    if (this.#numbers.length > 0) this.discard();
    this.writer.writes = false;
    this.writer = undefined;
    return true;
  }

  /** Whether a commit would change a database that has `pages` pages: by writing, by growing or by truncating. */
  changes(pages: number): boolean {
    return this.#numbers.length > 0 || this.#pages !== pages || this.#floor !== pages;
  }

  /** Returns the memory slot that holds the transaction's copy of a page; ABSENT = it has not written that page. */
  find(pageNumber: number): number {
    return pageNumber < this.#slots.length ? this.#slots[pageNumber] : ABSENT;
  }

  /** Copies a page image from `source` at `offset`. Throws QuorateError SQLITE_NOMEM. */
  put(pageNumber: number, source: Uint8Array, offset: number): void {
    assert(pageNumber > 0, () => `page ${pageNumber}`);
    this.#set(pageNumber, this.#arena.put(this.find(pageNumber), source, offset, pageNumber));
  }

  /** Moves all pages of another set in the same memory into this one, which must be empty. Copies no page. */
  takeFrom(other: WriteSet): void {
    assert(this.#numbers.length === 0 && other.#arena === this.#arena, 'pages cannot be moved');
    for (const number of other.#numbers) this.#set(number, other.find(number));
    other.begin(0);
  }

  #set(pageNumber: number, slot: number): void {
    if (pageNumber >= this.#slots.length) {
      const grown = new Int32Array(Math.max(this.#slots.length * 2, pageNumber + 1));
      grown.set(this.#slots);
      this.#slots = grown;
    }
    if (this.#slots[pageNumber] === ABSENT) this.#numbers.push(pageNumber);
    this.#slots[pageNumber] = slot;
    if (pageNumber > this.#pages) this.#pages = pageNumber;
  }

  /** Sets the size and drops pages beyond it, so that a database that grows again never shows old content. */
  truncate(pages: number): void {
    let kept = 0;
    for (const number of this.#numbers) {
      if (number <= pages) {
        this.#numbers[kept++] = number;
        continue;
      }
      this.#arena.free(this.#slots[number]);
      this.#slots[number] = ABSENT;
    }
    this.#numbers.length = kept;
    this.#pages = pages;
    this.#floor = Math.min(this.#floor, pages);
  }

  /** Frees all pages, for a rollback. */
  discard(): void {
    for (const number of this.#numbers) this.#arena.free(this.#slots[number]);
    this.begin(0);
  }

  /** Empties the set for a new transaction on `pages` pages. Frees nothing: committed pages now belong to a version. */
  begin(pages: number): void {
    for (const number of this.#numbers) this.#slots[number] = ABSENT;
    // Setting the length would call into V8's runtime, twice for each transaction.
    this.#numbers = [];
    this.#pages = pages;
    this.#floor = pages;
  }
}
