import {
  assert,
  must,
  PAGE_SIZE_BYTES,
  QuorateError,
  type SharedFile,
} from '../../common/base/index.ts';
import type { ReadStoredPage } from '../../common/cluster/index.ts';
import { PageCache, type PageCacheStatistics } from './page-cache.ts';

const SLAB_SHIFT = 13;
/**
 * Number of slots in one slab: 8,192 × 4 KiB = 32 MiB. A slot takes physical memory only once it is used. glibc never
 * puts blocks of this size into its heap. Smaller slabs would be scattered there among short-lived buffers, and the
 * gaps between them could not be returned to the system.
 */
export const SLOTS_PER_SLAB = 2 ** SLAB_SHIFT;
export const SLOT_MASK = SLOTS_PER_SLAB - 1;
/** Number of 32-bit entries in one node of the page table. A node is exactly as large as a page. */
export const NODE_WORDS = PAGE_SIZE_BYTES / 4;
const NODE_SHIFT = 10;
const NODE_MASK = NODE_WORDS - 1;
/** Height of the page table, the tree that maps page numbers to pages: root, branches, leaves. */
export const LEVELS = 3;
/** Number of checksums in one shared buffer. There is one checksum for each page in the page file. */
export const PLACES_PER_BUFFER = 2 ** 16;
/**
 * Views are kept for this many slots, 128 MiB of pages. Each view is an object in each thread's heap, and the millions of
 * a large memory would take hundreds of megabytes, and prolong every full garbage collection.
 */
const KEPT_VIEWS = 4 * SLOTS_PER_SLAB;

/** Page table entry for a page that does not exist. Memory slot 0 is never allocated, and reads as zeroes. */
export const ABSENT = 0;
/** Page table entries below this value are memory slot numbers. Others are `STORED` + a position in the page file. */
export const STORED = 2 ** 30;

/** A block of `SLOTS_PER_SLAB` page-sized slots, in memory or in a temporary file. */
interface Slab {
  readonly buffer: SharedArrayBuffer;
  /** The slab as 32-bit words: the content of its slots, or only their checksums if the slots are in `file`. */
  readonly words: Int32Array<SharedArrayBuffer>;
  readonly file: SharedFile | undefined;
}

/** Memory that all threads of a node share. Slabs and checksum buffers are numbered from 0. */
export type MemoryPart =
  | {
      readonly kind: 'slab';
      readonly index: number;
      readonly buffer: SharedArrayBuffer;
      readonly file?: SharedFile | undefined;
    }
  | {
      readonly kind: 'checksums';
      readonly index: number;
      readonly buffer: SharedArrayBuffer;
    }
  | { readonly kind: 'cache'; readonly buffers: readonly SharedArrayBuffer[] };

/**
 * Read access to numbered page slots, in slabs that several threads share, and to pages in the page file. Any thread
 * can create an instance. `SlotArena` adds allocation for the writing thread. Slabs have a fixed size, because growable
 * shared buffers are read 3–4 times as slowly. So each is announced before its use (S7).
 */
export class SlotMemory {
  /** The shared buffers that another thread must receive in order to read these pages. */
  readonly parts: MemoryPart[] = [];
  readonly #slabs: Slab[] = [];
  /** The views of the first slots in memory, each created at its first use. */
  readonly #pages: (Uint8Array<SharedArrayBuffer> | undefined)[] = [];
  /** Checksums of the pages in the page file, indexed by their position in the file. */
  readonly #checksums: Uint32Array<SharedArrayBuffer>[] = [];
  #cache: PageCache | undefined;
  #isOnDisk = false;
  /**
   * Called when a slot or checksum is in a buffer that this thread has not received yet. The callback must `add` the
   * buffer before it returns, by draining the port that delivers buffers.
   */
  onMissingPart: (() => void) | undefined;
  /** Reads pages that are not in memory. The default throws, for threads that must not wait for a disk. */
  readPlace: ReadStoredPage = () => {
    throw new QuorateError(
      'STATEMENT_TOO_LONG',
      'the query cannot run on this thread, which must not wait for the disk: it needs a page that is not in memory',
    );
  };

  /** Statistics of the cache for pages from the page file; undefined = there is no cache. */
  get cacheStatistics(): PageCacheStatistics | undefined {
    return this.#cache?.statistics();
  }

  get slabCount(): number {
    return this.#slabs.length;
  }

  /** True if some pages may not be in memory. */
  get isOnDisk(): boolean {
    return this.#isOnDisk;
  }

  /** Makes a shared buffer available to this thread. Buffers of one kind must come in order; repeats are ignored. */
  add(part: MemoryPart): void {
    if (part.kind === 'cache') {
      this.parts.push(part);
      this.#cache = new PageCache(part.buffers);
      return;
    }
    const { kind, index, buffer } = part;
    const known = kind === 'slab' ? this.#slabs : this.#checksums;
    assert(index <= known.length, () => `${kind} ${index} before ${known.length}`);
    if (index < known.length) return;
    this.parts.push(part);
    if (part.kind === 'checksums') this.#checksums.push(new Uint32Array(buffer));
    else {
      this.#slabs.push({ buffer, words: new Int32Array(buffer), file: part.file });
      // Extend the cache of page views to cover the new slots, unless they are in a file and so have no views.
      const slots = part.file === undefined ? this.#slabs.length * SLOTS_PER_SLAB : 0;
      while (this.#pages.length < Math.min(slots, KEPT_VIEWS)) this.#pages.push(undefined);
    }
    this.#isOnDisk ||= part.kind === 'checksums' || part.file !== undefined;
  }

  /** Returns the 4,096 bytes of a page: a view for a slot in memory, a copy for a page on the disk. */
  page(entry: number): Uint8Array {
    const view = entry < STORED ? this.#view(entry) : undefined;
    if (view !== undefined) return view;
    const image = new Uint8Array(PAGE_SIZE_BYTES);
    this.copy(entry, image, 0);
    return image;
  }

  /** Returns the bytes of a slot without copying them. The slot must be in memory, not in the temporary file. */
  slotPage(slot: number): Uint8Array<SharedArrayBuffer> {
    const view = this.#view(slot);
    assert(view !== undefined, () => `slot ${slot} is in a file`);
    return view;
  }

  /** Returns a view of a slot's bytes; undefined = the slot is in the temporary file. */
  #view(slot: number): Uint8Array<SharedArrayBuffer> | undefined {
    const kept = slot < KEPT_VIEWS ? this.#pages[slot] : undefined;
    if (kept !== undefined) return kept;
    const { buffer, file } = this.slab(slot);
    if (file !== undefined) return undefined;
    const view = new Uint8Array(buffer, (slot & SLOT_MASK) * PAGE_SIZE_BYTES, PAGE_SIZE_BYTES);
    if (slot < KEPT_VIEWS) this.#pages[slot] = view;
    return view;
  }

  /** Copies a page. `isOnce` = it will not be needed again soon, as when a whole database is copied. */
  copy(entry: number, target: Uint8Array, offset: number, isOnce = false): void {
    if (entry >= STORED) {
      this.#readStored(entry - STORED, target, offset, !isOnce);
      return;
    }
    const view = this.#view(entry);
    if (view !== undefined) target.set(view, offset);
    else {
      const { words, file } = this.slab(entry);
      this.readPlace(entry, words[entry & SLOT_MASK] >>> 0, target, offset, file);
    }
  }

  #readStored(place: number, target: Uint8Array, offset: number, isKept: boolean): void {
    if (this.#cache?.read(place, target, offset) === true) return;
    this.readPlace(place, this.#checksum(place), target, offset);
    if (isKept) this.#cache?.keep(place, target, offset);
  }

  #checksum(place: number): number {
    const index = Math.floor(place / PLACES_PER_BUFFER);
    if (this.#checksums[index] === undefined) this.onMissingPart?.();
    return must(this.#checksums[index], `place ${place}`)[place % PLACES_PER_BUFFER];
  }

  /** Sets the checksum of a new page in the page file. The writing thread calls this before others can see the page. */
  protected setStored(place: number, checksum: number): void {
    const index = Math.floor(place / PLACES_PER_BUFFER);
    this.#checksums[index][place % PLACES_PER_BUFFER] = checksum;
    this.#cache?.forget(place);
  }

  protected get checksumBuffers(): number {
    return this.#checksums.length;
  }

  protected slab(slot: number): Slab {
    const index = slot >>> SLAB_SHIFT;
    if (this.#slabs[index] === undefined) this.onMissingPart?.();
    const slab = this.#slabs[index];
    assert(slab !== undefined, () => `slot ${slot} is in no slab (${this.#slabs.length})`);
    return slab;
  }

  /** Returns entry `index` of the page table node that is stored in `slot`. */
  word(slot: number, index: number): number {
    const slab = this.#slabs[slot >>> SLAB_SHIFT] ?? this.slab(slot);
    return slab.words[((slot & SLOT_MASK) << NODE_SHIFT) | index];
  }

  /** Atomically sets an entry of a page table node that other threads may be reading. */
  replaceWord(slot: number, index: number, value: number): void {
    const { words } = this.#slabs[slot >>> SLAB_SHIFT];
    Atomics.store(words, ((slot & SLOT_MASK) << NODE_SHIFT) | index, value);
  }

  /** Sets a word of a table node that no reader has seen yet. Only for the writing thread. */
  setWord(slot: number, index: number, value: number): void {
    this.#slabs[slot >>> SLAB_SHIFT].words[((slot & SLOT_MASK) << NODE_SHIFT) | index] = value;
  }

  /** Returns a new view of a table node's words, for loops over the whole node. */
  node(slot: number): Int32Array<SharedArrayBuffer> {
    const page = this.slotPage(slot);
    return new Int32Array(page.buffer, page.byteOffset, NODE_WORDS);
  }

  /** Returns a page from the version whose page table starts at `root`; undefined = there is no such page. */
  pageIn(root: number, pageNumber: number): Uint8Array | undefined {
    const entry = this.find(root, pageNumber);
    return entry === ABSENT ? undefined : this.page(entry);
  }

  /** Looks up a page in the page table at `root`. Returns its memory slot, `STORED` + its file position, or ABSENT. */
  find(root: number, pageNumber: number): number {
    const position = pageNumber - 1;
    const leaf = this.leaf(root, position >>> NODE_SHIFT);
    if (leaf === ABSENT) return ABSENT;
    // An atomic load, because `replaceWord` publishes a place in the page file, and its checksum, through this entry.
    const { words } = this.slab(leaf);
    return Atomics.load(words, ((leaf & SLOT_MASK) << NODE_SHIFT) | (position & NODE_MASK));
  }

  /** Returns the slot of leaf node `number` (counted from 0) of the page table at `root`, or ABSENT. */
  leaf(root: number, number: number): number {
    if (root === ABSENT || number >= NODE_WORDS * NODE_WORDS) return ABSENT;
    const branch = this.word(root, number >>> NODE_SHIFT);
    return branch === ABSENT ? ABSENT : this.word(branch, number & NODE_MASK);
  }
}
