import type { WriteSet } from './write-set.ts';

/**
 * An immutable state of a database: a tree of pages (DESIGN.md). `generation` orders versions for reclaiming memory.
 * `change` is the key of SQLite's caches (M4). Neither number is ever reused.
 */
export interface Version {
  readonly generation: number;
  /** Slot of the root of the page table; 0 = there are no pages. */
  readonly root: number;
  /** Size of the database in pages. */
  readonly pages: number;
  /** Number of the commit, apply, revert or restore that created this version. SQLite sees it modulo 2^32. */
  readonly change: number;
  /** Schema number in page 1, which SQLite changes with the schema; 0 = there are no pages. */
  readonly schema: number;
  /** Log index at which the version was published or applied. An unpublished version has the index of its base. */
  readonly index: number;
}

/**
 * Keeps one version readable. A pin of head (the newest version) follows its holder's own commits as long as nobody
 * else commits. Otherwise `version` never changes. Call `release` exactly once for each pin.
 */
export interface Pin {
  readonly version: Version;
  /** False if the store revoked the pin to free memory (S5). The holder must then release it without reading. */
  readonly usable: boolean;
  /** True if the holder has the write slot (the exclusive right to write). A revert revokes the write slot. */
  readonly writes: boolean;
}

/** Finds and reads pages. An entry is the page table's value that locates a page; 0 = the page is absent. */
export interface PageMemory {
  find(root: number, pageNumber: number): number;
  /** The 4,096 bytes of a page. */
  page(entry: number): Uint8Array;
  /** Copies a page. `isOnce` = it will not be needed again soon, as when a whole database is copied. */
  copy(entry: number, target: Uint8Array, offset: number, isOnce?: boolean): void;
  /** Returns a page of the tree with this root; undefined = it is absent. */
  pageIn(root: number, pageNumber: number): Uint8Array | undefined;
}

/** Read access to the versions of one database, from the store's own thread or another one. */
export interface PageSource {
  readonly memory: PageMemory;
  /** The newest committed version. Without a pin, only its numbers may be used. */
  readonly published: Version;
  /** Pins the newest committed version. Throws SQLITE_BUSY if the store is closed, or too many threads hold pins. */
  pinPublished(): Pin;
  release(pin: Pin): void;
  /** Whether a pinned version is still the newest committed one of an open store. */
  isNewest(pin: Pin): boolean;
  /** Whether the pinned version is still the newest one, counting commits that are not replicated yet. */
  isHead(pin: Pin): boolean;
}

/** A `PageSource` that SQLite can also write to, one transaction at a time. */
export interface WritableSource extends PageSource {
  /** The newest version. Each commit changes this object; pin the version to keep it. */
  readonly head: Version;
  /** Pages that the running write transaction has written. */
  readonly writeSet: WriteSet;
  /** True while a write transaction holds the write slot. */
  readonly hasWriter: boolean;
  pinHead(): Pin;
  /** Gives a pin's holder the write slot. 'busy' = it is taken; 'stale' = head has changed (SQLITE_BUSY_SNAPSHOT). */
  beginWrite(pin: Pin): 'ok' | 'busy' | 'stale';
  /** Releases the write slot and drops uncommitted pages. */
  endWrite(pin: Pin): void;
  /** Moves the write set into head and advances the writer's pin to head. Returns whether any page changed. */
  commit(pin: Pin): boolean;
}

/** Pages with their images, from a replicated command or a snapshot. */
export interface PageUpdate {
  /** Page numbers from 1. If one repeats, its last image counts. */
  readonly pageNumbers: ArrayLike<number>;
  /** Image i is `images.subarray(i * 4096, (i + 1) * 4096)`. */
  readonly images: Uint8Array;
}

/**
 * The pages changed since the previous seal, which become one log entry. The caller copies their images into a buffer
 * of its own, so the entry needs no pin (M14).
 */
export interface Seal {
  readonly version: Version;
  /** The changed pages, ascending; at least one. Never the lock-byte page; always page 1 if the size changed (M10). */
  readonly pageNumbers: Int32Array;
  /** Copies a changed page to the start of `target`. Invalid after a revert, or once a newer version is published. */
  copyPage(pageNumber: number, target: Uint8Array): void;
}

/** Data from which another thread creates a `SharedPageReader`. Structured-clonable. */
export interface SharedStore {
  /** Holds the published versions and the pin tables of several stores. */
  readonly buffer: SharedArrayBuffer;
  /** Number of this store in the buffer. */
  readonly number: number;
}
