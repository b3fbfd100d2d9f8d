import { must, PAGE_SIZE_BYTES } from '../../common/base/index.ts';
import type { RecoveredState, StoredDatabase } from './recover-state.ts';

const CHUNK_PAGES = 64;

/** Consecutive pages of one database, beginning with `first`. The receiver owns the memory. */
export interface PageChunk {
  readonly database: StoredDatabase;
  readonly first: number;
  readonly images: Uint8Array;
}

/**
 * Yields all pages of each database in order: from the base state, or as the log has changed them. Throws LOG_DAMAGED,
 * DISK_FAILED, DiskError.
 */
export async function* databaseImages(state: RecoveredState): AsyncGenerator<PageChunk> {
  const older = baseImages(state);
  try {
    for (const database of state.databases) {
      const { pages, overlay } = database;
      for (let first = 1; first <= pages; first += CHUNK_PAGES) {
        const count = Math.min(CHUNK_PAGES, pages - first + 1);
        const images = new Uint8Array(count * PAGE_SIZE_BYTES);
        for (let i = 0; i < count; i++) {
          const image = images.subarray(i * PAGE_SIZE_BYTES, (i + 1) * PAGE_SIZE_BYTES);
          if (first + i <= overlay.basePages)
            image.set(must((await older.next()).value, 'the base state has too few pages'));
          overlay.copy(first + i, image);
        }
        yield { database, first, images };
      }
    }
    // Read a snapshot to its end, where its integrity is checked.
    await older.next();
  } finally {
    await older.return(undefined);
  }
}

/** Yields the first `basePages` of each database. WAL pages of a C snapshot are skipped: the overlays have them. */
async function* baseImages({
  base,
  databases,
}: RecoveredState): AsyncGenerator<Uint8Array, undefined> {
  const ranges = new Map(
    databases.map(({ name, overlay }) => [name, { next: 1, last: overlay.basePages }]),
  );
  for await (const { database, number, image } of base.pages((name) => ranges.has(name))) {
    const range = must(ranges.get(database));
    if (number !== range.next || number > range.last) continue;
    range.next++;
    yield image;
  }
}
