import type { SharedFile } from '../base/index.ts';

/** Pages of one database that are to be written to the page file, in which a node stores all databases on disk. */
export interface ChangedPages {
  readonly database: string;
  readonly pages: number;
  /** True for a new database. Any pages already stored under its name belong to an earlier database of that name. */
  readonly isNew: boolean;
  readonly numbers: readonly number[];
  /** The page images, concatenated in the order of `numbers`. */
  readonly images: Uint8Array;
}

/** Positions of some pages of one database in a page file. */
export interface StoredPages {
  readonly database: string;
  readonly numbers: readonly number[];
  /** Position of each page in the page file, in the order of `numbers`; 0 = the page is empty. */
  readonly places: Int32Array;
  readonly checksums: Uint32Array;
}

/** Positions of all pages of one database in a page file, page 1 first. */
export interface PlacedDatabase {
  readonly name: string;
  /** Position of each page in the page file, from 1; 0 = the page is empty. */
  readonly places: Int32Array<ArrayBuffer>;
  readonly checksums: Uint32Array<ArrayBuffer>;
}

/** Names of two files in the data directory: one stores the pages of all databases, and the other describes it. */
export const PAGES_NAME = 'quorate-pages';
export const CHECKPOINT_NAME = 'quorate-checkpoint';

/**
 * Synchronously reads the page at position `place` of the page file, or of a temporary `file`, into `target`. Throws if
 * the page is missing or damaged, or if this thread is not allowed to block on the disk.
 */
export type ReadStoredPage = (
  place: number,
  checksum: number,
  target: Uint8Array,
  offset: number,
  file?: SharedFile,
) => void;
