import {
  logIndex,
  must,
  PAGE_SIZE_BYTES,
  type TemporaryFile,
} from '../../../src/common/base/index.ts';
import type {
  ChangedPages,
  PlacedDatabase,
  ReadStoredPage,
  StoredPages,
} from '../../../src/common/cluster/index.ts';
import { EncryptedPages } from '../pages/encrypted-pages.ts';
import { World } from './world.ts';

/** An encrypted page file in memory. Pages that no checkpoint refers to are overwritten at once. */
export class TestPageFile {
  readonly #pages = new EncryptedPages();
  readonly #read = this.#pages.files.pageReader();
  #databases: readonly PlacedDatabase[] = [];
  #index = 0;
  /** Number of pages that were read individually. */
  reads = 0;

  readonly read: ReadStoredPage = (place, checksum, target, offset, temporary) => {
    if (temporary === undefined) this.reads++;
    this.#read(place, checksum, target, offset, temporary);
  };

  /** Creates a temporary file whose pages `read` can read. */
  readonly temporaryFile = this.#pages.files.temporaryFile;

  /** Makes a checkpoint, as a node does; no effect unless `isFinished`. `meanwhile` runs before its end is sent. */
  store(world: World, id: number, isFinished = true, meanwhile = () => {}): void {
    world.others.length = 0;
    world.send({ kind: 'cut', id });
    const cut = must(world.others.find((message) => message.kind === 'cut'));
    const next = new Map(this.#databases.map((one) => [one.name, one]));
    const stored: StoredPages[] = [];
    for (;;) {
      world.others.length = 0;
      world.send({ kind: 'read-changes', id });
      const [reply] = world.others;
      if (reply.kind !== 'cut-changes') throw new Error(reply.kind);
      if (reply.changes.length === 0) break;
      for (const changes of reply.changes) stored.push(this.#write(changes, next));
    }
    const left = new Set<number>();
    const names = cut.databases.map(({ name }) => name);
    for (const name of names) stored.push(...this.#move(name, next, left));
    meanwhile();
    if (!isFinished) {
      world.send({ kind: 'release-cut', id });
      return;
    }
    this.#databases = names.map((name) => must(next.get(name)));
    this.#index = cut.index;
    const named = new Set(this.#databases.flatMap(({ places }) => [...places]));
    for (const place of [...cut.retainedPlaces, ...left]) named.add(place);
    for (const place of this.#pages.places) if (!named.has(place)) this.#pages.free(place);
    world.send({ kind: 'release-cut', id, stored });
    // The machine releases memory in pieces, and others have their turn in between.
    world.clock.advance(1);
  }

  /** Moves some pages. `left` gets the old places, which are still read until the machine knows the new ones. */
  #move(name: string, next: Map<string, PlacedDatabase>, left: Set<number>): StoredPages[] {
    const { places, checksums } = must(next.get(name));
    const numbers = [...places.keys()].filter((i) => places[i] % 3 === 1).map((i) => i + 1);
    const images = new Uint8Array(numbers.length * PAGE_SIZE_BYTES);
    for (const [i, number] of numbers.entries()) {
      this.#read(places[number - 1], checksums[number - 1], images, i * PAGE_SIZE_BYTES);
      left.add(places[number - 1]);
    }
    const changes = { database: name, pages: places.length, isNew: false, numbers, images };
    return numbers.length === 0 ? [] : [this.#write(changes, next)];
  }

  #write(changes: ChangedPages, next: Map<string, PlacedDatabase>): StoredPages {
    const { database: name, pages, isNew, numbers, images } = changes;
    const before = isNew ? undefined : must(next.get(name));
    const places = new Int32Array(pages);
    const checksums = new Uint32Array(pages);
    places.set(before?.places.subarray(0, pages) ?? []);
    checksums.set(before?.checksums.subarray(0, pages) ?? []);
    for (const [i, number] of numbers.entries()) {
      const image = images.subarray(i * PAGE_SIZE_BYTES, (i + 1) * PAGE_SIZE_BYTES);
      const { place, checksum } = this.#pages.add(image);
      places[number - 1] = place;
      checksums[number - 1] = checksum;
    }
    next.set(name, { name, places, checksums });
    return {
      database: name,
      numbers,
      places: Int32Array.from(numbers, (number) => places[number - 1]),
      checksums: Uint32Array.from(numbers, (number) => checksums[number - 1]),
    };
  }

  /** Stores the pages for which a restore has no memory. */
  takeSurplus(world: World, id: number): void {
    const next = new Map(this.#databases.map((one) => [one.name, one]));
    for (;;) {
      world.others.length = 0;
      world.send({ kind: 'restore-surplus', id });
      const [reply] = world.others;
      if (reply.kind !== 'cut-changes') throw new Error(reply.kind);
      if (reply.changes.length === 0) break;
      for (const changes of reply.changes) {
        world.send({ kind: 'restore-stored', id, stored: this.#write(changes, next) });
      }
    }
    this.#databases = [...next.values()];
  }

  /** Returns a machine that starts from the stored pages. */
  start(memoryBytes?: number, temporaryFile?: () => TemporaryFile): World {
    const world = new World({ readPlace: this.read, memoryBytes, temporaryFile });
    const index = logIndex(this.#index);
    world.send({ kind: 'restore-begin', id: 1, index, placed: this.#databases });
    world.send({ kind: 'restore-end', id: 1, commit: true });
    const { id, error } = must(world.others.find((message) => message.kind === 'restored'));
    if (id !== 1 || error !== undefined) throw new Error(`restore ${id}: ${error}`);
    world.index = index;
    return world;
  }
}
