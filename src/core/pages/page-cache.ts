import { PAGE_SIZE_BYTES } from '../../common/base/index.ts';

/** Associativity of the cache: each page can be stored in one of this many frames (page-sized buffers). */
const WAYS = 8;
/** Number of page frames in each shared buffer of the cache: 64 MiB. */
const PART_FRAMES = 2 ** 14;
const PART_SETS = PART_FRAMES / WAYS;

/** Bytes per frame: the page, plus its values in `sequences`, `places` and `used`. */
const FRAME_BYTES = PAGE_SIZE_BYTES + 9;
/** Size of the two counters at the end of each buffer: frames in use, and pages stored so far. */
const COUNTS_BYTES = 8;

interface Part {
  readonly pages: Uint8Array<SharedArrayBuffer>;
  /** Sequence lock of each frame: odd while the frame is being filled. Each fill increases it. */
  readonly sequences: Int32Array<SharedArrayBuffer>;
  /** For each cache frame, the position in the page file of the page that it holds; 0 = the frame is empty. */
  readonly places: Int32Array<SharedArrayBuffer>;
  /** 1 = the frame was read since it was last considered for eviction. */
  readonly used: Uint8Array<SharedArrayBuffer>;
  readonly counts: Int32Array<SharedArrayBuffer>;
}

export interface PageCacheStatistics {
  readonly pages: number;
  /** Number of pages read from the disk and kept, since the start. */
  readonly filled: number;
}

/**
 * Creates the memory for a cache of `bytes`, in parts that several threads share. Frames that are never filled use no
 * physical memory.
 */
export function createPageCache(bytes: number): SharedArrayBuffer[] {
  const parts = Math.ceil(bytes / (PART_FRAMES * PAGE_SIZE_BYTES));
  return Array.from({ length: parts }, (_, i) => {
    const left = Math.ceil(bytes / PAGE_SIZE_BYTES / WAYS) * WAYS - i * PART_FRAMES;
    return new SharedArrayBuffer(Math.min(PART_FRAMES, left) * FRAME_BYTES + COUNTS_BYTES);
  });
}

/**
 * A lock-free cache of recently read pages of the page file, shared by all threads. A reader that finds a frame being
 * filled reads the page from the disk instead of waiting. After copying from a frame, the reader checks that the frame
 * was not refilled meanwhile.
 */
export class PageCache {
  readonly #parts: readonly Part[];
  readonly #sets: number;

  constructor(buffers: readonly SharedArrayBuffer[]) {
    let frames = 0;
    this.#parts = buffers.map((buffer) => {
      const count = (buffer.byteLength - COUNTS_BYTES) / FRAME_BYTES;
      frames += count;
      const behind = count * PAGE_SIZE_BYTES;
      return {
        pages: new Uint8Array(buffer, 0, behind),
        sequences: new Int32Array(buffer, behind, count),
        places: new Int32Array(buffer, behind + 4 * count, count),
        used: new Uint8Array(buffer, behind + 8 * count, count),
        counts: new Int32Array(buffer, behind + 9 * count, 2),
      };
    });
    this.#sets = frames / WAYS;
  }

  /** Copies the cached page for position `place` of the page file into `target`. Returns false on a cache miss. */
  read(place: number, target: Uint8Array, offset: number): boolean {
    const set = place % this.#sets;
    const part = this.#parts[Math.floor(set / PART_SETS)];
    const first = (set % PART_SETS) * WAYS;
    for (let frame = first; frame < first + WAYS; frame++) {
      if (part.places[frame] !== place) continue;
      const sequence = Atomics.load(part.sequences, frame);
      if ((sequence & 1) !== 0 || Atomics.load(part.places, frame) !== place) continue;
      target.set(pageOf(part, frame), offset);
      // Adds 0 instead of loading, because some CPUs could reorder a plain load before the copy.
      if (Atomics.add(part.sequences, frame, 0) !== sequence) continue;
      if (part.used[frame] === 0) part.used[frame] = 1;
      return true;
    }
    return false;
  }

  /** Adds a page to the cache. If necessary, evicts a page that was not read recently. */
  keep(place: number, image: Uint8Array, offset: number): void {
    const set = place % this.#sets;
    const part = this.#parts[Math.floor(set / PART_SETS)];
    const first = (set % PART_SETS) * WAYS;
    let frame = first;
    for (let i = first; i < first + WAYS; i++) {
      if (part.places[i] === place) return;
      if (part.places[i] === 0) frame = i;
    }
    if (part.places[frame] !== 0) frame = this.#longestUnused(part, first);
    const sequence = Atomics.load(part.sequences, frame);
    if ((sequence & 1) !== 0) return;
    const filling = Atomics.compareExchange(part.sequences, frame, sequence, sequence + 1);
    if (filling !== sequence) return;
    if (Atomics.exchange(part.places, frame, place) === 0) Atomics.add(part.counts, 0, 1);
    Atomics.add(part.counts, 1, 1);
    pageOf(part, frame).set(image.subarray(offset, offset + PAGE_SIZE_BYTES));
    part.used[frame] = 0;
    Atomics.store(part.sequences, frame, sequence + 2);
  }

  /** Picks the frame to evict: among those not read recently, the one whose content was replaced least often. */
  #longestUnused({ used, sequences }: Part, first: number): number {
    if (used.subarray(first, first + WAYS).every((mark) => mark === 1)) {
      used.fill(0, first, first + WAYS);
    }
    let found = -1;
    for (let frame = first; frame < first + WAYS; frame++) {
      if (used[frame] === 1) continue;
      if (found < 0 || sequences[frame] < sequences[found]) found = frame;
    }
    return Math.max(found, first);
  }

  /** Call this when a place in the page file gets a new page. The old page must have no readers left. */
  forget(place: number): void {
    const set = place % this.#sets;
    const part = this.#parts[Math.floor(set / PART_SETS)];
    const first = (set % PART_SETS) * WAYS;
    for (let frame = first; frame < first + WAYS; frame++) {
      // The plain load is far cheaper. It sees the place, since whoever stored it has released its pin since then.
      if (part.places[frame] !== place) continue;
      if (Atomics.compareExchange(part.places, frame, place, 0) === place)
        Atomics.sub(part.counts, 0, 1);
    }
  }

  statistics(): PageCacheStatistics {
    let [pages, filled] = [0, 0];
    for (const { counts } of this.#parts) {
      pages += Atomics.load(counts, 0);
      filled += Atomics.load(counts, 1) >>> 0;
    }
    return { pages, filled };
  }
}

/**
 * Returns the bytes of a cache frame. Memory is ordered by way: frame 0 of every cache set, then frame 1, and so on. A
 * partly filled cache thus stays contiguous, and touches fewer OS memory pages, with which frames are not aligned.
 */
function pageOf({ pages, places }: Part, frame: number): Uint8Array<SharedArrayBuffer> {
  const sets = places.length / WAYS;
  const at = ((frame % WAYS) * sets + Math.floor(frame / WAYS)) * PAGE_SIZE_BYTES;
  return pages.subarray(at, at + PAGE_SIZE_BYTES);
}
