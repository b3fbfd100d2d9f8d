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
import { SharedWords } from './shared-words.ts';
import {
  ABSENT,
  type MemoryPart,
  PLACES_PER_BUFFER,
  SLOT_MASK,
  SLOTS_PER_SLAB,
  SlotMemory,
  STORED,
} from './slot-memory.ts';

/** Content of a freed slot if poisoning is on. No valid page or table node looks like this. */
const POISON = 0xdb;
/** The generation that is recorded for a slot while it is free. */
const FREE = -1;
/** Maximum number of slots: 1 TiB of pages. */
const SLOTS_MAX = 2 ** 28;
/** Maximum cache size, because some systems count reserved memory as used. The system's file cache does the rest. */
const CACHE_BYTES_MAX = 512 * 1024 * 1024;
/** Maximum number of slots reserved for writes during a checkpoint. More would only lengthen the next checkpoint. */
const SLOTS_KEPT_MAX = 16_384;
/** Memory for the checksum and generation of each page in the page file. */
const PLACE_BYTES = 12;

export interface SlotArenaOptions {
  /** Overwrite freed slots, so that a reader of freed memory fails at once. For tests and the simulator. */
  readonly poison?: boolean;
  /**
   * Memory for pages, in bytes. A third of it is a cache of pages from the page file. If undefined, all written pages
   * stay in slots.
   */
  readonly memoryBytes?: number;
}

/**
 * All page slots of a node, shared by its stores. One thread allocates and frees them. Slabs are never returned to the
 * system, so pages that do not fit into the configured memory go to a temporary file until the next checkpoint. `born`
 * is the generation of the owning store at which a page became part of a version.
 */
export class SlotArena extends SlotMemory {
  /** Free slots in memory, and in the temporary file. */
  readonly #free: number[] = [];
  readonly #freeInFile: number[] = [];
  #slabsInFile = 0;
  /** Maximum of `#usedInMemory` so far. Freed slots are reused before untouched ones. */
  #mostInMemory = 1;
  /** Opens the file for pages that do not fit into memory. Undefined = all slots are in memory. */
  temporaryFile: (() => TemporaryFile) | undefined;
  #file: TemporaryFile | undefined;
  readonly #poison: boolean;
  /** Number of slots that the configured memory has room for. */
  readonly #slotsMeant: number;
  /** Target for the number of slots in use between checkpoints. The rest is reserved for writes during one. */
  readonly #slotsWanted: number;
  /** Generation of each slot. */
  #born = new Generations();
  /** Generation of each page in the page file, by its place there. */
  #storedBorn = new Generations();
  /** Slots that were in use when the running checkpoint began. Undefined = none is running. */
  #usedBefore: number | undefined;
  /** Allocates the shared-memory state (published version, pins) of the stores that use this arena. */
  readonly sharedWords = new SharedWords();
  /** Called with each new buffer before its content is published. It must be posted to all readers at once (S7). */
  onPart: ((part: MemoryPart) => void) | undefined;

  constructor(options: SlotArenaOptions = {}) {
    super();
    this.#poison = options.poison ?? false;
    const { memoryBytes } = options;
    if (memoryBytes === undefined) this.#slotsMeant = Number.POSITIVE_INFINITY;
    else {
      const cacheBytes = Math.min(memoryBytes / 3, CACHE_BYTES_MAX);
      this.#slotsMeant = (memoryBytes - cacheBytes) / PAGE_SIZE_BYTES;
      this.add({ kind: 'cache', buffers: createPageCache(cacheBytes) });
    }
    this.#slotsWanted = this.#slotsMeant - Math.min(this.#slotsMeant / 3, SLOTS_KEPT_MAX);
    this.#grow(this.#free);
    // Slot 0 means "absent".
    this.#free.pop();
  }

  /** Adds a slab: in memory, or in `file`. */
  #grow(free: number[], file?: SharedFile): void {
    const index = this.slabCount;
    if ((index + 1) * SLOTS_PER_SLAB > SLOTS_MAX) {
      throw new QuorateError('SQLITE_NOMEM', 'the memory for pages is exhausted', { rawCode: 7 });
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
   * Whether slots whose pages are also in the page file should be freed. A third of the slots is kept free for the
   * changes made until the next checkpoint ends.
   */
  get isScarce(): boolean {
    const known = (this.#storedBorn.table.length * PLACE_BYTES) / PAGE_SIZE_BYTES;
    return this.#slotsUsed + known > (this.#slotsWanted * 2) / 3 || this.#usedInFile > 0;
  }

  /** Called when a checkpoint begins. Slots are freed once the checkpoint has ended. */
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
  get isFull(): boolean {
    if (this.#usedBefore === undefined) return false;
    return this.#slotsUsed - this.#slotsMeant > Math.max(0, this.#usedBefore - this.#slotsWanted);
  }

  /**
   * Like `isFull`, but also counts slots that were in use before the checkpoint. Followers need this: no writer waits
   * for a follower to apply entries, so each checkpoint would otherwise begin with more slots than the last.
   */
  get isExceeded(): boolean {
    return this.#usedBefore !== undefined && this.#slotsUsed > this.#slotsMeant;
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

  /** Returns a slot in memory with undefined content. Throws QuorateError SQLITE_NOMEM (P2). */
  allocate(born: number): number {
    if (this.#free.length === 0) this.#grow(this.#free);
    const slot = must(this.#free.pop(), 'no slot in a new slab');
    this.#mostInMemory = Math.max(this.#mostInMemory, this.#usedInMemory);
    this.#born.begin(slot, born);
    return slot;
  }

  /** See `WriteMemory`. When memory is used up, pages go into the temporary file. Throws QuorateError SQLITE_NOMEM. */
  put(before: number, source: Uint8Array, offset: number, pageNumber: number): number {
    const image = source.subarray(offset, offset + PAGE_SIZE_BYTES);
    const isNew = before === ABSENT;
    // Page 1 always stays in memory, because every access to a database begins with it.
    const isShort = pageNumber > 1 && this.#usedInMemory >= this.#slotsMeant;
    if (isNew ? isShort && this.temporaryFile !== undefined : this.#isInFile(before)) {
      try {
        return this.#putInFile(before, image);
      } catch (error) {
        // The disk is probably full, so keep the page in memory instead.
        if (!(error instanceof DiskError)) throw error;
      }
    }
    const slot = isNew || this.#isInFile(before) ? this.allocate(0) : before;
    this.slotPage(slot).set(image);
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

  /** Returns the table entry for a page at this place of the page file. */
  allocateStored(place: number, checksum: number, born: number): number {
    while (this.checksumBuffers <= place / PLACES_PER_BUFFER) {
      const buffer = new SharedArrayBuffer(4 * PLACES_PER_BUFFER);
      this.#share({ kind: 'checksums', index: this.checksumBuffers, buffer });
    }
    this.#storedBorn.begin(place, born);
    this.setStored(place, checksum);
    return STORED + place;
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

  /** Generation that wrote this entry. A page that an older version may see is copied before it is changed (P1). */
  born(entry: number): number {
    return entry >= STORED ? this.#storedBorn.table[entry - STORED] : this.#born.table[entry];
  }

  setBorn(slot: number, generation: number): void {
    this.#born.table[slot] = generation;
  }

  /** `slots`: number of in-memory slots that were ever used. Untouched slots take no physical memory. */
  statistics(): { readonly slots: number; readonly free: number } {
    const free = this.#mostInMemory - this.#usedInMemory;
    return { slots: this.#mostInMemory - 1, free };
  }
}

/** Initial length of a `Generations` table. It is small because the table counts against the memory for pages. */
const GENERATIONS_MIN = 256;

/** For each slot or place, the generation at which its page became part of a version. */
class Generations {
  table = new Float64Array(GENERATIONS_MIN).fill(FREE);

  begin(number: number, born: number): void {
    if (number >= this.table.length) {
      const length = Math.max(Math.floor(this.table.length * 1.25), number + 1);
      const grown = new Float64Array(length).fill(FREE);
      grown.set(this.table);
      this.table = grown;
    }
    assert(this.table[number] === FREE, () => `${number} is given out twice`);
    this.table[number] = born;
  }

  end(number: number): void {
    assert(this.table[number] >= 0, () => `${number} is freed twice`);
    this.table[number] = FREE;
  }
}
