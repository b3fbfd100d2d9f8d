import { type LogIndex, PAGE_SIZE_BYTES, utf8 } from '../../../src/common/base/index.ts';
import type { PlacedDatabase, ReadStoredPage } from '../../../src/common/cluster/index.ts';
import { type FramesCommand, frameImage, SnapshotDecoder } from '../../../src/common/wire/index.ts';
import { sizeAfterUpdate } from '../../../src/core/pages/index.ts';
import { mix } from './entry-hash.ts';
import { Violation } from './violation.ts';

/**
 * Counters in page 1 that change with every transaction. An entry in which nothing else of that page changes leaves
 * page 1 out.
 */
const COUNTERS = [24, 92, 96] as const;

/**
 * The content of all databases according to the log, as one hash for each index. Snapshots are compared with it. Hashes
 * of pages are combined by exclusive or, so that an entry costs only its own pages.
 */
export class ReferenceState {
  readonly #pages = new Map<string, number[]>();
  /** Indexes of the entries that have changed a database, by its name. */
  readonly changes = new Map<string, LogIndex[]>();
  #hash = 0;
  readonly #history: { readonly index: LogIndex; readonly hash: number }[] = [];

  /** In order of indexes, each once. */
  apply(index: LogIndex, command: FramesCommand): void {
    const { database, pageNumbers } = command;
    const pages = this.#pages.get(database) ?? [];
    const size = sizeAfterUpdate(command, pages.length);
    for (const [i, number] of pageNumbers.entries()) {
      this.#hash ^= pages[number - 1] ?? 0;
      pages[number - 1] = hashPage(database, number, frameImage(command, i));
      this.#hash ^= pages[number - 1];
    }
    const left = size.deleted ? 0 : size.pages;
    for (const dropped of pages.splice(left)) this.#hash ^= dropped ?? 0;
    this.#pages.set(database, pages);
    const changes = this.changes.get(database) ?? [];
    changes.push(index);
    this.changes.set(database, changes);
    this.#history.push({ index, hash: this.#hash });
  }

  /** SNAP: the content of a snapshot equals the result of applying everything up to its index. */
  check(who: string, index: LogIndex, chunks: readonly Uint8Array[]): void {
    let found = 0;
    let database = '';
    const decoder = new SnapshotDecoder({
      database: (name) => {
        database = name;
      },
      page: (number, image) => {
        found ^= hashPage(database, number, image);
      },
      end: () => undefined,
    });
    for (const chunk of chunks) decoder.write(chunk);
    decoder.finish();
    this.#compare(index, found, `${who} takes a snapshot`);
  }

  /** SNAP: the same holds for the page file with which a node starts. */
  checkStart(
    who: string,
    index: LogIndex,
    databases: readonly PlacedDatabase[],
    read: ReadStoredPage,
  ): void {
    let found = 0;
    for (const { name, places, checksums } of databases) {
      for (const [i, place] of places.entries()) {
        const image = new Uint8Array(PAGE_SIZE_BYTES);
        if (place !== 0) read(place, checksums[i], image, 0);
        found ^= hashPage(name, i + 1, image);
      }
    }
    this.#compare(index, found, `${who} starts with a page file`);
  }

  #compare(index: LogIndex, found: number, what: string): void {
    const known = this.#history.findLast((each) => each.index <= index)?.hash ?? 0;
    if (found !== known)
      throw new Violation('SNAP', `${what} at ${index} of what is not committed`);
  }
}

function hashPage(database: string, number: number, image: Uint8Array): number {
  const bytes = image.slice(0, PAGE_SIZE_BYTES);
  if (number === 1) for (const at of COUNTERS) bytes.fill(0, at, at + 4);
  let hash = number;
  for (const byte of utf8(database)) hash = mix(hash, byte);
  for (const word of new Uint32Array(bytes.buffer)) hash = mix(hash, word);
  return hash | 0;
}
