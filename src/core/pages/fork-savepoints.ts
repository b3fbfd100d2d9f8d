import { ABSENT } from './slot-memory.ts';

/** The size of a fork in pages, and how many of them it still shares with its base version. */
export interface ForkExtent {
  readonly pages: number;
  readonly floor: number;
}

interface Savepoint extends ForkExtent {
  readonly name: string;
  /** For each page that changed between this savepoint and the next: its earlier slot, or ABSENT if it was not private. */
  readonly before: Map<number, number>;
}

/** A fork's private pages: the slot of each by page number. */
interface PrivatePages {
  readonly committed: Map<number, number>;
  free(slot: number): void;
}

/**
 * The open savepoints of a fork, which keep the private pages that later COMMITs replace. SQLite's own savepoints would
 * end with such a COMMIT, and could not move to another thread. A `level` counts from 0, for the outermost savepoint.
 */
export class ForkSavepoints {
  readonly #memory: PrivatePages;
  readonly #open: Savepoint[] = [];

  constructor(memory: PrivatePages) {
    this.#memory = memory;
  }

  get depth(): number {
    return this.#open.length;
  }

  /** Returns the level of the innermost savepoint with this name, or -1. */
  levelOf(name: string): number {
    return this.#open.findLastIndex((each) => each.name === name);
  }

  open(name: string, { pages, floor }: ForkExtent): void {
    this.#open.push({ name, pages, floor, before: new Map() });
  }

  /** Takes the slot that a page had until now, and frees it unless a rollback may need it. */
  retire(pageNumber: number, slot: number = ABSENT): void {
    const before = this.#open.at(-1)?.before;
    if (before?.has(pageNumber) === false) before.set(pageNumber, slot);
    else if (slot !== ABSENT) this.#memory.free(slot);
  }

  /** Ends a savepoint and those inside it, and keeps their changes. */
  release(level: number): void {
    if (level >= this.#open.length) return;
    for (const { before } of this.#open.splice(level)) {
      for (const [number, slot] of before) this.retire(number, slot);
    }
  }

  /** Restores the private pages of a savepoint, which stays open. */
  rollBack(level: number): ForkExtent {
    this.release(level + 1);
    const savepoint = this.#open[level];
    const { committed } = this.#memory;
    for (const number of savepoint.before.keys()) {
      const slot = committed.get(number);
      if (slot !== undefined) this.#memory.free(slot);
    }
    undo(committed, savepoint);
    savepoint.before.clear();
    return savepoint;
  }

  /** Returns the private pages as they were at each savepoint, the outermost first. */
  versions(): (ForkExtent & { name: string; slots: ReadonlyMap<number, number> })[] {
    let slots = this.#memory.committed;
    const versions = this.#open.toReversed().map((savepoint) => {
      slots = new Map(slots);
      undo(slots, savepoint);
      return { ...savepoint, slots };
    });
    return versions.reverse();
  }
}

function undo(slots: Map<number, number>, { before }: Savepoint): void {
  for (const [number, slot] of before) {
    if (slot === ABSENT) slots.delete(number);
    else slots.set(number, slot);
  }
}
