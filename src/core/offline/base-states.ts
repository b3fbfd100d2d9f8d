import { DecodeError, type Disk, ignoreMissing, PAGE_SIZE_BYTES } from '../../common/base/index.ts';
import { PAGES_NAME } from '../../common/cluster/index.ts';
import { crc32, SnapshotDecoder } from '../../common/wire/index.ts';
import {
  type Checkpoint,
  type DirectoryListing,
  ignoreDamage,
  loadSnapshotInfo,
  logDamaged,
  openSnapshotContent,
  type SnapshotFile,
} from '../log/index.ts';
import { headerPages } from '../pages/index.ts';
import type { SnapshotInfo } from '../raft/index.ts';

/** Maximum number of adjacent pages in one read of the page file. */
const READ_PAGES = 64;

export interface BasePage {
  readonly database: string;
  readonly number: number;
  readonly image: Uint8Array;
}

/** All databases at one committed log entry, to which the later entries can be applied. */
export interface BaseState {
  readonly index: number;
  readonly term: number;
  /** Has the members at that entry; undefined = they are unknown. */
  readonly info: SnapshotInfo | undefined;
  /**
   * Yields the pages of one database after the other, in ascending order. In a snapshot of C dqlite, a database's WAL
   * follows with newer images. Throws LOG_DAMAGED, perhaps only after the last page.
   */
  pages(isWanted: (database: string) => boolean): AsyncIterable<BasePage> | Iterable<BasePage>;
}

/** The state before the first entry. */
export const EMPTY_STATE: BaseState = { index: 0, term: 0, info: undefined, pages: () => [] };

/** A snapshot's name has its index and term, so its data is usable even if its `.meta` file is not. */
export async function snapshotState(
  disk: Disk,
  file: SnapshotFile,
  { sizes }: DirectoryListing,
): Promise<BaseState> {
  const info = await loadSnapshotInfo(disk, file, sizes).catch(ignoreDamage).catch(ignoreMissing);
  const { index, term } = file;
  return { index, term, info, pages: (isWanted) => snapshotPages(disk, file, isWanted) };
}

export function checkpointState(disk: Disk, checkpoint: Checkpoint): BaseState {
  const info = checkpoint.state;
  const { index, term } = info;
  return { index, term, info, pages: (isWanted) => checkpointPages(disk, checkpoint, isWanted) };
}

async function* snapshotPages(
  disk: Disk,
  file: SnapshotFile,
  isWanted: (database: string) => boolean,
): AsyncGenerator<BasePage> {
  const decoded: BasePage[] = [];
  let database = '';
  let stated = 0;
  const decoder = new SnapshotDecoder({
    database(name) {
      database = name;
    },
    page(number, image) {
      if (number === 1) stated = headerPages(image);
      if (isWanted(database)) decoded.push({ database, number, image: image.slice() });
    },
    end(pages) {
      if (stated > pages)
        throw new DecodeError(`the database ${database} has only ${pages} of its ${stated} pages`);
    },
  });
  const { chunks } = await openSnapshotContent(disk, { file });
  try {
    for await (const chunk of chunks) {
      decoder.write(chunk);
      yield* decoded.splice(0);
    }
    decoder.finish();
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    const location = { directory: disk.path, file: file.name };
    throw logDamaged(location, error.message, `the snapshot at entry ${file.index}`);
  }
}

async function* checkpointPages(
  disk: Disk,
  { databases, state }: Checkpoint,
  isWanted: (database: string) => boolean,
): AsyncGenerator<BasePage> {
  const file = await disk.open(PAGES_NAME, 'read').catch(ignoreMissing);
  try {
    for (const { name, places, checksums } of databases.filter(({ name }) => isWanted(name))) {
      let ahead = new Uint8Array();
      for (const [i, place] of places.entries()) {
        if (ahead.length === 0) {
          // Place 0 stands for a page of zeroes.
          let count = 1;
          while (place !== 0 && count < READ_PAGES && places[i + count] === place + count) count++;
          ahead = new Uint8Array(count * PAGE_SIZE_BYTES);
          if (place !== 0) await file?.read(place * PAGE_SIZE_BYTES, ahead);
        }
        const image = ahead.subarray(0, PAGE_SIZE_BYTES);
        ahead = ahead.subarray(PAGE_SIZE_BYTES);
        if (place !== 0 && crc32(image) !== checksums[i]) {
          throw logDamaged(
            { directory: disk.path, file: PAGES_NAME, offset: place * PAGE_SIZE_BYTES },
            `page ${i + 1} of the database ${name} has a wrong checksum`,
            `the checkpoint at entry ${state.index}`,
          );
        }
        yield { database: name, number: i + 1, image };
      }
    }
  } finally {
    await file?.close();
  }
}

/** Reads a state to its end, and returns whether its checksums are right. */
export async function isIntact(state: BaseState): Promise<boolean> {
  try {
    for await (const _ of state.pages(() => true));
    return true;
  } catch (error) {
    return ignoreDamage(error) ?? false;
  }
}
