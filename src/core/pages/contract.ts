import type { WriteSet } from './write-set.ts';

/**
 * An immutable state of a database: a tree of pages (DESIGN.md). `generation` orders versions so that unused pages can
 * be freed. `change` tells SQLite whether its caches are still valid (M4). Neither number is ever reused.
 */
export interface Version {
  readonly generation: number;
  /** Number of the memory slot that holds the root node of the page table; 0 = the database has no pages. */
  readonly root: number;
  /** Size of the database in pages. */
  readonly pages: number;
  /** Counter that grows with each commit, applied entry, revert or restore. SQLite sees it modulo 2^32. */
  readonly change: number;
  /**
   * Changes whenever connections must load the schema again: with SQLite's cookie, and with new statistics (M41). 0 =
   * there are no pages.
   */
  readonly schema: number;
  /** Log index at which this version was committed. An uncommitted version has the index of the one it builds on. */
  readonly index: number;
}

/**
 * A handle that keeps one database version readable. If it is on the newest version, it advances with its holder's own
 * commits until someone else commits. Otherwise `version` never changes. Call `release` exactly once for each pin.
 */
export interface Pin {
  readonly version: Version;
  /** False if the store revoked the pin to free memory (S5). The holder must then release it without reading. */
  readonly usable: boolean;
  /** True if the pin's holder has the write lock. It loses the lock when uncommitted versions are dropped. */
  readonly writes: boolean;
}

/** Finds and reads pages. `find` returns an `entry`, a number that says where a page is stored; 0 = no such page. */
export interface PageMemory {
  find(root: number, pageNumber: number): number;
  /** The 4,096 bytes of a page. */
  page(entry: number): Uint8Array;
  /** Copies a page. `isOnce` = it will not be needed again soon, as when a whole database is copied. */
  copy(entry: number, target: Uint8Array, offset: number, isOnce?: boolean): void;
  /** Returns a page from the version whose page table starts at `root`; undefined = absent, so it reads as zeroes. */
  pageIn(root: number, pageNumber: number): Uint8Array | undefined;
}

/** Read access to the versions of one database, from the store's own thread or another one. */
export interface PageSource {
  readonly memory: PageMemory;
  /** The newest committed version. Its fields may always be read, but its pages only after `pinPublished`. */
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
  /** True while a write transaction is running. */
  readonly hasWriter: boolean;
  pinHead(): Pin;
  /** Takes the write lock for `pin`. 'busy' = already locked; 'stale' = `pin` is outdated (SQLITE_BUSY_SNAPSHOT). */
  beginWrite(pin: Pin): 'ok' | 'busy' | 'stale';
  /** Releases the write lock and drops uncommitted pages. */
  endWrite(pin: Pin): void;
  /** Makes the written pages part of the newest version, and moves `pin` to it. Returns whether any page changed. */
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
 * A batch of page changes that becomes one log entry: all pages changed since the previous batch. The caller copies the
 * pages into its own buffer, so the entry does not keep a database version alive (M14).
 */
export interface Seal {
  readonly version: Version;
  /** The changed pages, ascending; at least one. Never the lock-byte page; always page 1 if the size changed (M10). */
  readonly pageNumbers: Int32Array;
  /** The version that these changes follow. Its pages can be read until they are committed or reverted. */
  readonly base: Version;
  /** Copies a changed page into `target`. Invalid once these changes are reverted or a newer version is committed. */
  copyPage(pageNumber: number, target: Uint8Array): void;
}

/** What another thread needs to read a page store through a `SharedPageReader`. Can be sent with `postMessage`. */
export interface SharedStore {
  /** Shared memory with the state of several page stores: each one's committed version, and the versions being read. */
  readonly buffer: SharedArrayBuffer;
  /** Position of this page store among those that share `buffer`. */
  readonly number: number;
}
