import {
  assert,
  type LogIndex,
  messageOf,
  must,
  QuorateError,
} from '../../../common/base/index.ts';
import type { ChangedPages, PlacedDatabase, StoredPages } from '../../../common/cluster/index.ts';
import { SnapshotDecoder } from '../../../common/wire/index.ts';
import { headerPages, PageStore, pageOneProblem } from '../../pages/index.ts';
import type { DecisionOf } from '../messages.ts';
import type { MachineState } from '../writer/machine-state.ts';
import { PageBatch } from './changed-pages.ts';

interface RestoredDatabase {
  readonly name: string;
  readonly store: PageStore;
  /** Size of the database, known when all of it has arrived. */
  pages: number;
  /** Numbers of the pages restored from the snapshot that are only in memory, not yet in the page file. */
  readonly loaded: number[];
  /** True if some pages of this database were already moved to the page file. */
  isStored: boolean;
}

/**
 * Rebuilds the databases from a snapshot or from the page file, while the old databases stay in place (S14). Nothing is
 * replaced before the last byte has been checked.
 */
export class SnapshotRestorer {
  readonly #state: MachineState;
  readonly id: number;
  readonly index: LogIndex;
  readonly #built = new Map<string, RestoredDatabase>();
  /** The database whose content is arriving. */
  #current: RestoredDatabase | undefined;
  readonly #decoder: SnapshotDecoder;
  /** The databases to restore from the page file; undefined = restoring from a snapshot. */
  readonly #placed: readonly PlacedDatabase[] | undefined;
  #error: string | undefined;
  #finished = false;

  constructor(state: MachineState, { id, index, placed, checksOnly }: DecisionOf<'restore-begin'>) {
    this.#state = state;
    this.id = id;
    this.index = index;
    this.#placed = placed;
    this.#decoder = new SnapshotDecoder({
      database: (name) => this.#begin(name),
      page: (number, image) => {
        if (checksOnly === true && number > 1) return;
        const built = must(this.#current, 'a snapshot page arrives before its database');
        // List each page only once: a snapshot from C dqlite may contain a page again in its WAL part.
        if (!built.store.isInSlot(number)) built.loaded.push(number);
        built.store.loadPage(number, image, 0);
      },
      end: (pages) => this.#end(must(this.#current, 'a database ends before it has begun'), pages),
    });
  }

  /** Decodes a chunk of the snapshot. After an error, further chunks are ignored, and `finish` returns the error. */
  write(bytes: Uint8Array): void {
    this.#guard(() => this.#decoder.write(bytes));
  }

  /** If memory is short, returns the next restored pages to move to the page file. */
  surplus(memory?: ArrayBuffer): readonly ChangedPages[] {
    if (!this.#state.arena.isLowOnMemory || this.#error !== undefined) return [];
    const batch = new PageBatch(memory);
    for (const built of this.#built.values()) {
      const { name: database, store, isStored, loaded } = built;
      if (batch.left === 0) break;
      if (loaded.length === 0) continue;
      const pageOne = store.headPage(1);
      // Wait for page 1, which has the database size. In a snapshot from C dqlite it may come late, in the WAL part.
      if (pageOne === undefined) break;
      const pages = headerPages(pageOne);
      const numbers = loaded.splice(0, batch.left).filter((number) => number <= pages);
      batch.add({ database, pages, isNew: !isStored, numbers }, (number, target, at) =>
        target.set(must(store.headPage(number), `page ${number}`), at),
      );
    }
    return batch.changes;
  }

  /** Called when restored pages have been written to the page file. Frees their memory. */
  stored(pages: StoredPages): void {
    const built = this.#built.get(pages.database);
    if (built === undefined) return;
    built.isStored = true;
    built.store.recordCheckpoint(pages, built.store.head);
  }

  #guard(action: () => void): void {
    if (this.#error !== undefined) return;
    try {
      action();
    } catch (error) {
      // No error is fatal when restoring from the page file, because the node can fall back to its snapshot file.
      if (!(error instanceof QuorateError || this.#placed !== undefined)) throw error;
      this.#error = messageOf(error);
    }
  }

  #begin(name: string): RestoredDatabase {
    const replaced = this.#state.databases.get(name)?.store;
    // Continue the replaced database's version numbers, so that no page cache mistakes new pages for old ones (M3).
    const store = new PageStore(this.#state.arena, replaced?.change ?? 0);
    const built = { name, store, pages: 0, loaded: [], isStored: false };
    this.#built.set(name, built);
    this.#current = built;
    return built;
  }

  #end(built: RestoredDatabase, pages: number): void {
    const { name, store } = built;
    const pageOne = store.headPage(1);
    const stated = pageOne === undefined ? 0 : headerPages(pageOne);
    if (pageOne === undefined || stated === 0) {
      // Size 0 marks a deleted database that the snapshot's author still listed. Do not restore it (fsm.md §9).
      this.#built.delete(name);
      store.close();
      return;
    }
    if (stated > pages) {
      throw new QuorateError(
        'MALFORMED',
        `a database in the snapshot is incomplete: it has only ${pages} of its ${stated} pages`,
      );
    }
    const problem = pageOneProblem(pageOne, stated);
    if (problem !== undefined) {
      throw new QuorateError(
        'MALFORMED',
        `a database in the snapshot has an invalid header: ${problem}`,
      );
    }
    built.pages = stated;
  }

  /** Returns undefined if the content is complete and intact, otherwise the error. May be called again. */
  finish(): string | undefined {
    if (!this.#finished) this.#guard(() => this.#finish());
    this.#finished = true;
    return this.#error;
  }

  #finish(): void {
    if (this.#placed === undefined) this.#decoder.finish();
    for (const { name, places, checksums } of this.#placed ?? []) {
      const built = this.#begin(name);
      built.store.loadStored(places, checksums);
      this.#end(built, places.length);
    }
    for (const { store, pages } of this.#built.values()) store.finishLoad(pages, this.index);
  }

  /** Replaces all old databases by the new ones. */
  swap(): void {
    const { databases, directory } = this.#state;
    assert(this.#error === undefined, 'a damaged snapshot must not be installed');
    const old = [...databases.values()];
    databases.clear();
    for (const { name, store, isStored } of this.#built.values()) {
      const database = this.#state.install(name, store);
      if (this.#placed !== undefined) database.storedGeneration = store.published.generation;
      else if (isStored) database.storedGeneration = 0;
      const pageOne = store.headPage(1);
      if (pageOne !== undefined) this.#state.sawPageOne(name, pageOne);
    }
    for (const database of old) {
      if (!databases.has(database.name)) directory.remove(database.name);
      this.#state.retire(database.store);
    }
    this.#built.clear();
  }

  abandon(): void {
    for (const { store } of this.#built.values()) store.close();
    this.#built.clear();
  }
}
