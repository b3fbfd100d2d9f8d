import { withMemoryFiles } from '../../../proof/sim/twins/temporary-file.ts';
import { assert, must, PAGE_SIZE_BYTES } from '../../../src/common/base/index.ts';
import type { StoredPages } from '../../../src/common/cluster/index.ts';
import type { PageStore, Pin } from '../../../src/core/pages/index.ts';

/** Expected content of a database: its size, and a tag for each page. An absent page reads as zeroes. */
export interface Model {
  readonly pages: number;
  readonly tags: ReadonlyMap<number, number>;
}

interface StoredPage {
  readonly place: number;
  readonly tag: number;
}

/** The page file of one store. A place is overwritten as soon as a real page file may do so. */
export class PageFileTwin {
  readonly #store: PageStore;
  readonly #images = new Map<number, Uint8Array>();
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

  constructor(store: PageStore) {
    this.#store = store;
    store.memory.readPlace = withMemoryFiles((place, checksum, target, offset) => {
      const page = must(this.#images.get(place), `nothing is at place ${place}`);
      const tag = new DataView(page.buffer).getUint32(2048);
      assert(tag === checksum, () => `place ${place} has page ${tag}, not ${checksum}`);
      target.set(page, offset);
    });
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
      let place = 1;
      while (this.#images.has(place)) place++;
      const page = new Uint8Array(PAGE_SIZE_BYTES);
      this.#store.copyPage(pin.version, number, page, 0);
      this.#images.set(place, page);
      next.set(number, { place, tag });
      numbers.push(number);
    }
    const written = numbers.map((number) => must(next.get(number)));
    const places = Int32Array.from(written, ({ place }) => place);
    const checksums = Uint32Array.from(written, ({ tag }) => tag);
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
      for (const place of this.#images.keys()) {
        if (!named.has(place) && !kept.has(place)) this.#images.delete(place);
      }
      this.#store.recordCheckpoint(pages, isLowOnMemory ? pin.version : undefined);
    } else for (const place of pages.places) this.#images.delete(place);
    this.#store.release(pin);
  }
}
