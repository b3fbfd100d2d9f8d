import { must, PAGE_SIZE_BYTES } from '../../../src/common/base/index.ts';
import type { StoredPages } from '../../../src/common/cluster/index.ts';
import type { PageStore, Pin } from '../../../src/core/pages/index.ts';
import type { EncryptedPages } from './encrypted-pages.ts';

/** Expected content of a database: its size, and a tag for each page. An absent page reads as zeroes. */
export interface Model {
  readonly pages: number;
  readonly tags: ReadonlyMap<number, number>;
}

interface StoredPage {
  readonly place: number;
  readonly checksum: number;
  readonly tag: number;
}

/** The page file of one store. A place is overwritten as soon as a real page file may do so. */
export class PageFileTwin {
  readonly #store: PageStore;
  readonly #pages: EncryptedPages;
  #stored: ReadonlyMap<number, StoredPage> = new Map();
  #checkpoint:
    | {
        readonly pin: Pin;
        readonly next: ReadonlyMap<number, StoredPage>;
        readonly pages: StoredPages;
        /** Places of older versions, and old places that are read until the store knows the new ones. */
        readonly kept: ReadonlySet<number>;
      }
    | undefined;

  constructor(store: PageStore, pages: EncryptedPages) {
    this.#store = store;
    this.#pages = pages;
    store.memory.readPlace = pages.files.pageReader();
  }

  /** Writes changed pages of the published version, and moves those whose number has a bit in common with `moved`. */
  begin({ tags }: Model, moved: number): void {
    if (this.#checkpoint !== undefined || this.#store.published.pages === 0) return;
    const pin = this.#store.pinPublished();
    const next = new Map<number, StoredPage>();
    const kept = new Set(this.#store.retainedPlaces());
    const numbers: number[] = [];
    for (const [number, tag] of tags) {
      const before = this.#stored.get(number);
      if (before?.tag === tag) {
        next.set(number, before);
        if ((number & moved) === 0) continue;
        kept.add(before.place);
      }
      const page = new Uint8Array(PAGE_SIZE_BYTES);
      this.#store.copyPage(pin.version, number, page, 0);
      next.set(number, { ...this.#pages.add(page), tag });
      numbers.push(number);
    }
    const written = numbers.map((number) => must(next.get(number)));
    const places = Int32Array.from(written, ({ place }) => place);
    const checksums = Uint32Array.from(written, ({ checksum }) => checksum);
    this.#checkpoint = { pin, next, kept, pages: { database: 'a', numbers, places, checksums } };
  }

  /** `isLowOnMemory` = the store also frees the memory of pages that are in the file. */
  end(isFinished: boolean, isLowOnMemory: boolean): void {
    if (this.#checkpoint === undefined) return;
    const { pin, next, pages, kept } = this.#checkpoint;
    this.#checkpoint = undefined;
    if (isFinished) {
      this.#stored = next;
      const named = new Set([...next.values()].map(({ place }) => place));
      for (const place of this.#pages.places) {
        if (!named.has(place) && !kept.has(place)) this.#pages.free(place);
      }
      this.#store.recordCheckpoint(pages, isLowOnMemory ? pin.version : undefined);
    } else for (const place of pages.places) this.#pages.free(place);
    this.#store.release(pin);
  }
}
