import { assert } from '../../common/base/index.ts';
import type { Pin, Version } from './contract.ts';
import { LOCK_BYTE_PAGE } from './page-one.ts';
import type { PinTable } from './shared-state.ts';
import type { SlotArena } from './slot-arena.ts';
import { ABSENT, LEVELS, NODE_WORDS, type SlotMemory, STORED } from './slot-memory.ts';

/** A database version, with the bookkeeping that the page store needs in order to free its memory later. */
export class VersionRecord implements Version {
  readonly generation: number;
  root: number;
  pages: number;
  change: number;
  schema: number;
  index: number;
  /** Reference count: one per pin, plus one while the version is being replicated or is the newest committed one. */
  references = 0;
  /** True once readers on other threads could see this version. They may use it without counting in `references`. */
  shared = false;
  /** True if the store has cut off this version's readers in order to free its memory (S5). */
  revoked = false;
  /**
   * Page table entries that this version uses and no newer one does. When this version is removed, each entry passes to
   * the next older version that uses it, or is freed. A negated entry is a page that newer versions still have, but
   * read from the page file.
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

  /** Number of memory slots that only these versions use. Slots whose page is in the page file do not count. */
  static slotsHeldBy(versions: readonly VersionRecord[]): number {
    let count = 0;
    for (const { held } of versions) for (const one of held) if (one > 0 && one < STORED) count++;
    return count;
  }
}

/** A handle that keeps a database version readable, for a user on the same thread as the page store. */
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
 * The immutable versions that are still in use, oldest first, and the memory slots that only they need.
 *
 * When a page is overwritten, its old slot passes to the newest of these versions that contains it. When that version
 * is removed, the slot passes to the next older one that contains it, or is freed. So reclaiming takes one step per
 * slot and removed version, however long the oldest reader runs.
 */
export class LiveVersions {
  readonly #arena: SlotArena;
  readonly #pins: PinTable;
  readonly list: VersionRecord[] = [];

  constructor(arena: SlotArena, pins: PinTable) {
    this.#arena = arena;
    this.#pins = pins;
  }

  /** Adds a version that has just become immutable. The caller must hold a reference to it. */
  add(version: VersionRecord): void {
    const last = this.list.at(-1);
    assert(last === undefined || last.generation < version.generation, 'versions out of order');
    assert(version.references > 0, 'a live version without a reference');
    this.list.push(version);
  }

  /**
   * Frees a page that the newest version no longer uses, or hands it to an older version that does. `left` is its page
   * table entry, negated if the page was not overwritten but has only moved to the page file.
   */
  supersede(left: number): void {
    const last = this.list.at(-1);
    const entry = Math.abs(left);
    if (last !== undefined && last.generation >= this.#arena.born(entry)) last.held.push(left);
    else this.#arena.free(entry);
  }

  /** Updates the old versions' records of their pages after a checkpoint has moved those pages in the page file. */
  replaceHeld(moved: ReadonlyMap<number, number>): void {
    if (moved.size === 0) return;
    for (const version of this.list) {
      version.held = version.held.map((entry) => moved.get(entry) ?? entry);
    }
  }

  /** Drops one reference to a version, and frees the version if that was its last user. */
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

  /** Frees the versions that were kept only for readers on other threads, if those readers have finished. */
  collect(): void {
    for (const version of [...this.list]) if (version.references === 0) this.reap(version);
  }

  /**
   * Called when the database reverts to the committed version `published`. Its pages are current again, so they are
   * taken off the lists of pages to be freed (`held`), both its own and those of the newer, discarded versions.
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

  /**
   * Frees the old positions of pages that have moved within the page file, if nobody reads the database. A later reader
   * finds the new positions in the table. Otherwise an idle database would keep the file long until its next write.
   */
  releaseMoved(published: VersionRecord): void {
    this.collect();
    const isRead = published.references > 1 || this.#pins.has(published.generation);
    if (isRead || this.list.length > 1) return;
    for (const held of published.held) if (-held >= STORED) this.#arena.free(-held);
    published.held = published.held.filter((held) => -held < STORED);
  }

  /** Yields the positions in the page file that must be kept only because old versions still see them (P10). */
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
 * Returns the numbers of the pages that differ between `base` and `next`, ascending. Includes every page by which the
 * database grew, even if it was never written, so that a log entry has no holes. Excludes the lock-byte page and pages
 * beyond the new size (M10, P3).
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
 * Returns the numbers of the pages written after the version with generation number `since`, ascending. That version
 * may already be freed, because each page records when it was written. Pages in the page file count as unchanged. A
 * missing page in a changed part of the page table counts as changed, because it may have existed before.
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

/** Calls `visit` for each page and node that page table `of` does not share with `unlike`. `levels` = their height. */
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
