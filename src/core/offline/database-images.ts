import { isBytes, must, PAGE_SIZE_BYTES } from '../../common/base/index.ts';
import { SnapshotDecoder } from '../../common/wire/index.ts';
import { type DirectoryView, openSnapshotContent } from '../log/index.ts';
import { FILE_FACTOR, type Replay, type StoredDatabase } from './replay.ts';

const CHUNK_PAGES = 64;

/** Consecutive pages of one database, beginning with `first`. The receiver owns the memory. */
export interface PageChunk {
  readonly database: StoredDatabase;
  readonly first: number;
  readonly images: Uint8Array;
}

/**
 * Yields all pages of each wanted database in order: from the snapshot, or from the log where that has a newer version.
 * Throws LOG_DAMAGED, DISK_FAILED, DiskError.
 */
export async function* databaseImages(
  view: DirectoryView,
  replay: Replay,
  isWanted: (database: StoredDatabase) => boolean = () => true,
): AsyncGenerator<PageChunk> {
  const wanted = replay.databases.filter(isWanted);
  const snapshot = snapshotImages(view, replay, wanted);
  let older: Uint8Array[] = [];
  try {
    for (const database of wanted) {
      for (let first = 1; first <= database.pages; first += CHUNK_PAGES) {
        const pages = Math.min(CHUNK_PAGES, database.pages - first + 1);
        const images = new Uint8Array(pages * PAGE_SIZE_BYTES);
        for (let i = 0; i < pages && first + i <= database.snapshotPages; i++) {
          if (older.length === 0)
            older = must(
              (await snapshot.next()).value,
              'the snapshot has fewer pages than expected',
            );
          images.set(must(older.shift()), i * PAGE_SIZE_BYTES);
        }
        await readChanged(view, replay, { database, first, images });
        yield { database, first, images };
      }
    }
    // Read the snapshot to its end, where its integrity is checked.
    await snapshot.next();
  } finally {
    await snapshot.return(undefined);
  }
}

/** Overwrites the pages of a chunk, which came from the snapshot, with their newer versions from the log, if any. */
async function readChanged(
  view: DirectoryView,
  { files }: Replay,
  { database, first, images }: PageChunk,
): Promise<void> {
  const { places } = database;
  const pages = images.length / PAGE_SIZE_BYTES;
  for (let i = 0, run = 1; i < pages; i += run, run = 1) {
    const location = places.get(first + i);
    if (isBytes(location)) images.set(location, i * PAGE_SIZE_BYTES);
    else if (location !== undefined) {
      // Pages that were written together are adjacent, so one call reads them all.
      while (i + run < pages && places.get(first + i + run) === location + run * PAGE_SIZE_BYTES) {
        run++;
      }
      const name = must(
        files[Math.floor(location / FILE_FACTOR)],
        'a page refers to an unknown log segment',
      );
      // `DirectoryView` keeps its files open, so opening one again costs nothing.
      const file = await view.open(name, 'read');
      const target = images.subarray(i * PAGE_SIZE_BYTES, (i + run) * PAGE_SIZE_BYTES);
      await file.read(location % FILE_FACTOR, target);
    }
  }
}

/**
 * Yields the pages that the snapshot holds for each of `databases`, in batches. `databases` must be in the snapshot's
 * order. A snapshot from C dqlite may also hold WAL pages, which are skipped because `Replay` already has them.
 */
async function* snapshotImages(
  view: DirectoryView,
  { snapshot }: Replay,
  databases: readonly StoredDatabase[],
): AsyncGenerator<Uint8Array[], undefined> {
  if (snapshot === undefined) return;
  const counts = new Map(databases.map(({ name, snapshotPages }) => [name, snapshotPages]));
  const images: Uint8Array[] = [];
  let next = 1;
  let last = 0;
  const decoder = new SnapshotDecoder({
    database(name) {
      next = 1;
      last = counts.get(name) ?? 0;
    },
    page(number, image) {
      if (number !== next || number > last) return;
      images.push(image.slice());
      next++;
    },
    end: () => undefined,
  });
  const { chunks } = await openSnapshotContent(view, snapshot);
  for await (const chunk of chunks) {
    decoder.write(chunk);
    if (images.length > 0) yield images.splice(0);
  }
  decoder.finish();
}
