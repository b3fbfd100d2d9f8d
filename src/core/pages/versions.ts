import { assert } from '../../common/base/index.ts';
import type { Pin, Version } from './contract.ts';
import { LOCK_BYTE_PAGE } from './page-one.ts';
import type { PinTable } from './shared-words.ts';
import type { SlotArena } from './slot-arena.ts';
import { ABSENT, LEVELS, NODE_WORDS, type SlotMemory, STORED } from './slot-memory.ts';

/** A version, with the data that the store needs to reclaim its slots. */
export class VersionRecord implements Version {
  readonly generation: number;
  root: number;
  pages: number;
  change: number;
  schema: number;
  index: number;
  /** Reference count: one for each pin, and one while the version is published or waits to be committed. */
  references = 0;
  /** True if the version was ever published. Other threads may then pin it without a reference. */
  shared = false;
  /** True if the version's pins were revoked (S5), and its memory is being freed. */
  killed = false;
  /**
   * Page table entries that this version uses and no newer live version does. When this version dies, they move to the
   * next older version that uses them, or are freed. A negative value is a slot whose page newer versions read from the
   * page file.
   */
  held: number[] = [];

  constructor(generation: number, base: Omit<Version, 'generation'>) {
    this.generation = generation;
    this.root = base.root;
    this.pages = base.pages;
    this.change = base.change;
    this.schema = base.schema;
    this.index = base.index;
  }

  /** Number of memory slots that only this version uses. Slots whose page is in the page file do not count. */
  get heldSlots(): number {
    let count = 0;
    for (const one of this.held) if (one > 0 && one < STORED) count++;
    return count;
  }
}

/** A pin on the store's own thread. */
export class LocalPin implements Pin {
  version: VersionRecord;
  usable = true;
  writes = false;

  constructor(version: VersionRecord) {
    this.version = version;
    version.references++;
  }
}

/**
 * The frozen versions that somebody can still see, oldest first, and the slots that only they use.
 *
 * A slot that head has dropped was visible in the generations [born, now). It belongs to the newest live version in
 * that interval. When that version dies, the slot moves to the next older one in the interval, or is free. So
 * reclaiming takes one step for each slot and dying version, however long the oldest pin lives.
 */
export class LiveVersions {
  readonly #arena: SlotArena;
  readonly #pins: PinTable;
  readonly list: VersionRecord[] = [];

  constructor(arena: SlotArena, pins: PinTable) {
    this.#arena = arena;
    this.#pins = pins;
  }

  /** Adds a frozen version, to which the caller holds a reference. */
  add(version: VersionRecord): void {
    const last = this.list.at(-1);
    assert(last === undefined || last.generation < version.generation, 'versions out of order');
    assert(version.references > 0, 'a live version without a reference');
    this.list.push(version);
  }

  /**
   * Frees a page table entry that the newest version has dropped, or keeps it for an older version that uses it. A
   * negative value is an entry whose page is now read from the page file. Running readers may still use that entry.
   */
  supersede(left: number): void {
    const last = this.list.at(-1);
    const entry = Math.abs(left);
    if (last !== undefined && last.generation >= this.#arena.born(entry)) last.held.push(left);
    else this.#arena.free(entry);
  }

  /** Replaces old places in the page file by new ones, for pages that only these versions use. */
  replaceHeld(moved: ReadonlyMap<number, number>): void {
    if (moved.size === 0) return;
    for (const version of this.list) {
      version.held = version.held.map((entry) => moved.get(entry) ?? entry);
    }
  }

  /** Drops one reference. */
  release(version: VersionRecord): void {
    version.references--;
    assert(version.references >= 0, 'a version is released twice');
    this.reap(version);
  }

  /** Removes a version that nobody refers to any more. */
  reap(version: VersionRecord): void {
    if (version.references > 0) return;
    const position = this.list.indexOf(version);
    if (position < 0) return;
    if (version.shared && this.#pins.has(version.generation)) return;
    this.list.splice(position, 1);
    const older = position > 0 ? this.list[position - 1] : undefined;
    for (const held of version.held) {
      const entry = Math.abs(held);
      if (older !== undefined && older.generation >= this.#arena.born(entry)) older.held.push(held);
      else this.#arena.free(entry);
    }
    version.held = [];
  }

  /** Removes versions that were kept only for pins of other threads. */
  collect(): void {
    for (const version of [...this.list]) if (version.references === 0) this.reap(version);
  }

  /**
   * Called when head reverts to `published`: the slots of `published` are in use again, so they are removed from the
   * `held` lists. They may be in its own list, or in that of a newer version frozen before the slot was dropped.
   */
  resurrect(published: VersionRecord): void {
    for (const version of this.list) {
      if (version.generation < published.generation) continue;
      version.held = version.held.filter(
        (held) => held < 0 || this.#arena.born(held) > published.generation,
      );
    }
    assert(
      published.held.every((held) => held < 0),
      'the published version holds slots newer than itself',
    );
  }

  /** Positions in the page file that only older versions use (P10). */
  *retainedPlaces(): Iterable<number> {
    for (const { held } of this.list)
      for (const one of held) {
        const entry = Math.abs(one);
        if (entry >= STORED) yield entry - STORED;
      }
  }
}

type Extent = Pick<Version, 'root' | 'pages'>;

/**
 * Returns the numbers of the pages that turn `base` into `next`, ascending: pages with another slot, and all pages by
 * which the database grew, absent or not, so that an entry has no holes. Never the lock-byte page, or pages beyond the
 * new size (M10, P3).
 */
export function difference(memory: SlotMemory, base: Extent, next: Extent): Int32Array {
  const numbers: number[] = [];
  for (let leaf = 0; leaf * NODE_WORDS < next.pages; leaf++) {
    if (leaf % NODE_WORDS === 0) {
      const branch = leaf / NODE_WORDS;
      const isSame = memory.word(base.root, branch) === memory.word(next.root, branch);
      const end = Math.min(next.pages, (leaf + NODE_WORDS) * NODE_WORDS);
      if (isSame && end <= base.pages) {
        leaf += NODE_WORDS - 1;
        continue;
      }
    }
    const before = memory.leaf(base.root, leaf);
    const after = memory.leaf(next.root, leaf);
    const first = leaf * NODE_WORDS + 1;
    const last = Math.min(next.pages, first + NODE_WORDS - 1);
    if (before === after && last <= base.pages) continue;
    const was = memory.node(before);
    const is = memory.node(after);
    for (let page = first; page <= last; page++) {
      const i = page - first;
      const differs = was[i] !== is[i];
      if ((differs || page > base.pages) && page !== LOCK_BYTE_PAGE) numbers.push(page);
    }
  }
  return Int32Array.from(numbers);
}

/**
 * Returns the numbers of pages that have changed since generation `since` of the same store, ascending. That version
 * need not be live: changed nodes and pages have a later generation, and pages in the page file are unchanged. An
 * absent page in a changed leaf counts as changed, because it may have existed before.
 */
export function changedSince(arena: SlotArena, { root, pages }: Extent, since: number): number[] {
  const numbers: number[] = [];
  for (let first = 0; first < pages; first += NODE_WORDS) {
    const leaf = arena.leaf(root, first / NODE_WORDS);
    if (leaf !== ABSENT && arena.born(leaf) <= since) continue;
    const end = Math.min(NODE_WORDS, pages - first);
    for (let i = 0; i < end; i++) {
      const slot = leaf === ABSENT ? ABSENT : arena.word(leaf, i);
      const isStored = slot >= STORED;
      if (slot === ABSENT || (!isStored && arena.born(slot) > since)) numbers.push(first + i + 1);
    }
  }
  return numbers;
}

/** Calls `visit` for each slot (page or node) in the tree `of` but not in `unlike`. `levels` is the tree's height. */
export function forEachOwnSlot(
  memory: SlotMemory,
  of: number,
  unlike: number,
  visit: (slot: number) => void,
  levels = LEVELS,
): void {
  if (of === unlike || of === ABSENT) return;
  if (levels > 0) {
    for (let i = 0; i < NODE_WORDS; i++) {
      const other = unlike === ABSENT ? ABSENT : memory.word(unlike, i);
      forEachOwnSlot(memory, memory.word(of, i), other, visit, levels - 1);
    }
  }
  visit(of);
}
