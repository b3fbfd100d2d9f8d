import type { SharedFile } from './disk.ts';

/** Pages of one database that are to be written to a page file. */
export interface ChangedPages {
  readonly database: string;
  readonly pages: number;
  /** True if the page file has no pages of this database yet. It may have those of an earlier one of that name. */
  readonly isNew: boolean;
  readonly numbers: readonly number[];
  /** The images one after another, in the order of `numbers`. */
  readonly images: Uint8Array;
}

/** Positions of some pages of one database in a page file. */
export interface StoredPages {
  readonly database: string;
  readonly numbers: readonly number[];
  /** In the order of `numbers`; 0 = the page is empty. */
  readonly places: Int32Array;
  readonly checksums: Uint32Array;
}

/** Positions of all pages of one database in a page file, page 1 first. */
export interface PlacedDatabase {
  readonly name: string;
  /** Positions start at 1; 0 = the page is empty. */
  readonly places: Int32Array<ArrayBuffer>;
  readonly checksums: Uint32Array<ArrayBuffer>;
}

/** Files of the data directory that belong to the page file: the pages, and the checkpoint that describes them. */
export const PAGES_NAME = 'quorate-pages';
export const CHECKPOINT_NAME = 'quorate-checkpoint';

/**
 * Synchronously reads the page at position `place` of the page file, or of a temporary `file`, into `target`. Throws if
 * the page is missing or damaged, or if this thread is not allowed to block on the disk.
 */
export type ReadPlace = (
  place: number,
  checksum: number,
  target: Uint8Array,
  offset: number,
  file?: SharedFile,
) => void;
