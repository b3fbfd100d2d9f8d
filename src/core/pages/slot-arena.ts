import {
  assert,
  DiskError,
  must,
  PAGE_SIZE_BYTES,
  QuorateError,
  type SharedFile,
  type TemporaryFile,
} from '../../common/base/index.ts';
import { crc32 } from '../../common/wire/index.ts';
import { createPageCache } from './page-cache.ts';
import { PageUsage } from './page-usage.ts';
import { SharedStateAllocator } from './shared-state.ts';
import {
  ABSENT,
  type MemoryPart,
  PLACES_PER_BUFFER,
  SLOT_MASK,
  SLOTS_PER_SLAB,
  SlotMemory,
  STORED,
} from './slot-memory.ts';

/** Byte that overwrites a freed memory slot if the `poison` option is on. No valid page or table node is all 0xdb. */
const POISON = 0xdb;
/** Marks a memory slot as free in the table that otherwise holds the generation in which each slot was written. */
const FREE = -1;
/** Maximum number of memory slots. Each holds one 4 KiB page, so this is 1 TiB. */
const SLOTS_MAX = 2 ** 28;
/** Size limit of the page cache, since some systems count reserved memory as used. The OS caches the other pages. */
const CACHE_BYTES_MAX = 512 * 1024 * 1024;
/** Limit on the page slots set aside for writes that arrive during a checkpoint. More would prolong the next one. */
const SLOTS_KEPT_MAX = 16_384;
/** Fewer dirty pages are not worth a checkpoint, however short memory is. */
const DIRTY_PAGES_MIN = 256;
/** Bytes of memory needed to track one page of the page file: its checksum and its generation number. */
const PLACE_BYTES = 12;

export interface SlotArenaOptions {
  /** Overwrite freed slots, so that a reader of freed memory fails at once. For tests and the simulator. */
  readonly poison?: boolean;
  /** Memory for pages in bytes, of which a third caches the page file. Undefined = all written pages stay in memory. */
  readonly memoryBytes?: number;
}

/**
 * Allocates the 4 KiB slots that hold the pages of all databases of a node. One thread allocates and frees them. Memory
 * is never returned to the OS, so pages beyond the configured amount go to a temporary file until the next checkpoint.
 * `born` is the generation number of the first database version that contains a page.
 */
export class SlotArena extends SlotMemory {
  /** Free slots in memory, and in the temporary file. */
  readonly #free: number[] = [];
  readonly #freeInFile: number[] = [];
  #slabsInFile = 0;
  /** Peak number of memory slots in use. No others were ever touched, because freed slots are reused first. */
  #peakInMemory = 1;
  /** Opens the file for pages that do not fit into memory. Undefined = all slots are in memory. */
  temporaryFile: (() => TemporaryFile) | undefined;
  #file: TemporaryFile | undefined;
  readonly #poison: boolean;
  /** Number of slots that the configured memory has room for. */
  readonly #slotsConfigured: number;
  /** Target number of page slots in use between checkpoints. The other slots are for writes during a checkpoint. */
  readonly #slotsTarget: number;
  /** For each memory slot, the generation number of the first database version that contains its page. */
  #born = new Generations();
  /** For each position in the page file, the generation number of the first version that contains its page. */
  #storedBorn = new Generations();
  /** Slots that were in use when the running checkpoint began. Undefined = none is running. */
  #usedBefore: number | undefined;
  /** Allocates the shared memory in which each page store records its committed version and its readers. */
  readonly sharedStates = new SharedStateAllocator();
  readonly usage = new PageUsage();
  /** Called with each new shared buffer before it is used. Must send the buffer to all reader threads at once (S7). */
  onPart: ((part: MemoryPart) => void) | undefined;

  constructor(options: SlotArenaOptions = {}) {
    super();
    this.#poison = options.poison ?? false;
    const { memoryBytes } = options;
    if (memoryBytes === undefined) this.#slotsConfigured = Number.POSITIVE_INFINITY;
    else {
      const cacheBytes = Math.min(memoryBytes / 3, CACHE_BYTES_MAX);
      this.#slotsConfigured = (memoryBytes - cacheBytes) / PAGE_SIZE_BYTES;
      this.add({ kind: 'cache', buffers: createPageCache(cacheBytes) });
    }
    this.#slotsTarget = this.#slotsConfigured - Math.min(this.#slotsConfigured / 3, SLOTS_KEPT_MAX);
    this.#grow(this.#free);
    // Take slot 0 off the free list, because 0 in a page table means that the page is absent.
    this.#free.pop();
  }

  /** Adds a slab (a block of page slots) to the `free` list. The slots are in `file` if given, or else in memory. */
  #grow(free: number[], file?: SharedFile): void {
    const index = this.slabCount;
    if ((index + 1) * SLOTS_PER_SLAB > SLOTS_MAX) {
      throw new QuorateError('SQLITE_NOMEM', 'the node has run out of memory for database pages', {
        rawCode: 7,
      });
    }
    const bytes = SLOTS_PER_SLAB * (file === undefined ? PAGE_SIZE_BYTES : 4);
    this.#share({ kind: 'slab', index, buffer: new SharedArrayBuffer(bytes), file });
    if (file !== undefined) this.#slabsInFile++;
    for (let i = SLOTS_PER_SLAB - 1; i >= 0; i--) free.push(index * SLOTS_PER_SLAB + i);
  }

  #share(part: MemoryPart): void {
    this.add(part);
    this.onPart?.(part);
  }

  /**
   * Whether memory is short, so that pages which are also in the page file should be dropped from memory. The aim is to
   * keep a third of the slots free for the writes that arrive until the next checkpoint ends.
   */
  get isLowOnMemory(): boolean {
    const known = (this.#storedBorn.table.length * PLACE_BYTES) / PAGE_SIZE_BYTES;
    return this.#slotsUsed + known > (this.#slotsTarget * 2) / 3 || this.#usedInFile > 0;
  }

  /** Number of dirty pages from which a checkpoint must free their slots; Infinity = there are enough free ones. */
  get dirtyPagesMax(): number {
    if (this.#slotsUsed < this.#slotsTarget) return Number.POSITIVE_INFINITY;
    return Math.max(DIRTY_PAGES_MIN, this.#slotsTarget / 3);
  }

  /** Records how many page slots are in use when a checkpoint begins. The checkpoint frees none until it ends. */
  beginCheckpoint(): void {
    this.#usedBefore = this.#slotsUsed;
  }

  endCheckpoint(): void {
    this.#usedBefore = undefined;
  }

  /**
   * Whether writers must wait for the running checkpoint to end. This is the case if so many slots were allocated since
   * it began that the next checkpoint would take too long. Slots that were in use before, such as those of a large
   * transaction, do not count.
   */
  get mustBlockWriters(): boolean {
    if (this.#usedBefore === undefined) return false;
    return (
      this.#slotsUsed - this.#slotsConfigured > Math.max(0, this.#usedBefore - this.#slotsTarget)
    );
  }

  /**
   * Whether a checkpoint is running and more slots are in use than configured. Followers use this instead of `mustBlockWriters`:
   * the leader's writers do not wait for them, so each checkpoint would otherwise begin with more slots than the last.
   */
  get isExceeded(): boolean {
    return this.#usedBefore !== undefined && this.#slotsUsed > this.#slotsConfigured;
  }

  get #slotsUsed(): number {
    return this.#usedInMemory + this.#usedInFile;
  }

  get #usedInMemory(): number {
    return (this.slabCount - this.#slabsInFile) * SLOTS_PER_SLAB - this.#free.length;
  }

  get #usedInFile(): number {
    return this.#slabsInFile * SLOTS_PER_SLAB - this.#freeInFile.length;
  }

  /** Returns a slot with undefined content, which must be freed exactly once (P2). Throws QuorateError SQLITE_NOMEM. */
  allocate(born: number): number {
    if (this.#free.length === 0) this.#grow(this.#free);
    const slot = must(this.#free.pop(), 'no slot in a new slab');
    this.#peakInMemory = Math.max(this.#peakInMemory, this.#usedInMemory);
    this.#born.begin(slot, born);
    return slot;
  }

  /** Stores a page in a slot, or in the temporary file if memory is used up. Throws QuorateError SQLITE_NOMEM. */
  put(before: number, source: Uint8Array, offset: number, pageNumber: number): number {
    const end = offset + PAGE_SIZE_BYTES;
    const isNew = before === ABSENT;
    // Page 1 always stays in memory, because every access to a database begins with it.
    const isShort = pageNumber > 1 && this.#usedInMemory >= this.#slotsConfigured;
    if (isNew ? isShort && this.temporaryFile !== undefined : this.#isInFile(before)) {
      try {
        return this.#putInFile(before, source.subarray(offset, end));
      } catch (error) {
        // The disk is probably full, so keep the page in memory instead.
        if (!(error instanceof DiskError)) throw error;
      }
    }
    const slot = isNew || this.#isInFile(before) ? this.allocate(0) : before;
    // `set` would copy into shared memory word by word, which takes four times as long.
    Buffer.prototype.copy.call(source, this.slotPage(slot), 0, offset, end);
    if (!isNew && slot !== before) this.free(before);
    return slot;
  }

  #putInFile(before: number, image: Uint8Array): number {
    this.#file ??= must(this.temporaryFile, 'no file')();
    if (this.#freeInFile.length === 0) this.#grow(this.#freeInFile, this.#file.shared);
    const slot = before === ABSENT ? this.#freeInFile[this.#freeInFile.length - 1] : before;
    this.#file.write(slot * PAGE_SIZE_BYTES, image);
    this.slab(slot).words[slot & SLOT_MASK] = crc32(image);
    if (before === ABSENT) {
      this.#freeInFile.pop();
      this.#born.begin(slot, 0);
    }
    return slot;
  }

  #isInFile(slot: number): boolean {
    return this.#slabsInFile > 0 && this.slab(slot).file !== undefined;
  }

  /** Registers a page that is stored at position `place` of the page file, and returns its page table entry. */
  allocateStored(place: number, checksum: number, born: number): number {
    while (this.checksumBuffers <= place / PLACES_PER_BUFFER) {
      const buffer = new SharedArrayBuffer(4 * PLACES_PER_BUFFER);
      this.#share({ kind: 'checksums', index: this.checksumBuffers, buffer });
    }
    this.#storedBorn.begin(place, born);
    this.setStored(place, checksum);
    return STORED + place;
  }

  /** Points an empty leaf of a page table at the page file, with the pages of `places` from `first` on; 0 = no page. */
  fillLeaf(leaf: number, places: Int32Array, checksums: Uint32Array, first: number): void {
    const entries = this.node(leaf);
    const born = this.born(leaf);
    const end = Math.min(places.length, first + entries.length);
    for (let i = first; i < end; i++) {
      if (places[i] !== 0) entries[i - first] = this.allocateStored(places[i], checksums[i], born);
    }
  }

  free(entry: number): void {
    if (entry >= STORED) {
      this.#storedBorn.end(entry - STORED);
      return;
    }
    this.#born.end(entry);
    if (this.#isInFile(entry)) {
      this.#freeInFile.push(entry);
      if (this.#usedInFile === 0) this.#file?.truncate(0);
      return;
    }
    if (this.#poison) this.slotPage(entry).fill(POISON);
    this.#free.push(entry);
  }

  /** Returns the generation in which a page was written. Older pages may be pinned, so a change copies them (P1). */
  born(entry: number): number {
    return entry >= STORED ? this.#storedBorn.table[entry - STORED] : this.#born.table[entry];
  }

  setBorn(slot: number, generation: number): void {
    this.#born.table[slot] = generation;
  }

  /** `slots`: number of in-memory slots that were ever used. Untouched slots take no physical memory. */
  statistics(): { readonly slots: number; readonly free: number } {
    const free = this.#peakInMemory - this.#usedInMemory;
    return { slots: this.#peakInMemory - 1, free };
  }
}

/** Initial length of a `Generations` table. It is small because the table counts against the memory for pages. */
const GENERATIONS_MIN = 256;

/** Maps each memory slot, or each page file position, to the generation of the first version with its page. */
class Generations {
  table = new Float64Array(GENERATIONS_MIN).fill(FREE);

  begin(number: number, born: number): void {
    if (number >= this.table.length) {
      const length = Math.max(Math.floor(this.table.length * 1.25), number + 1);
      const grown = new Float64Array(length).fill(FREE);
      grown.set(this.table);
      this.table = grown;
    }
    assert(this.table[number] === FREE, () => `slot ${number} is allocated twice`);
    this.table[number] = born;
  }

  end(number: number): void {
    assert(this.table[number] >= 0, () => `slot ${number} is freed twice`);
    this.table[number] = FREE;
  }
}
