import { type Clock, QuorateError, SQLITE, type Timer } from '../../../common/base/index.ts';
import { isInternalName } from '../../../common/migration-rules/index.ts';
import { difference, type Pin, schemaCookie } from '../../pages/index.ts';
import { attempt } from '../statement/failure.ts';
import type { ReadableStore } from '../store-directory.ts';
import { PageTrees } from './page-trees.ts';

/** Interval in ms at which the pins of all tracked databases are renewed. */
const SWEEP_MS = 5_000;
/** Tracking stops if nobody has asked about a change for this many sweeps, as it keeps old pages alive. */
const UNASKED_SWEEPS = 6;
/** Table name under which schema changes are reported. They are detected by SQLite's schema cookie. */
const SCHEMA = 'sqlite_schema';
const STATISTICS = 'sqlite_stat1';

/**
 * Finds the tables that differ between two versions of a database by comparing their pages. Writes therefore cost
 * nothing extra, whichever node leads, and any node can answer. For each tracked database, the version of the last
 * request stays pinned, along with a map from pages to tables.
 */
export class ChangedTables {
  readonly #clock: Clock;
  readonly #watched = new Map<ReadableStore, Watched>();
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Number of tracked databases. */
  get size(): number {
    return this.#watched.size;
  }

  /** Answers `quorate_changes()`: the tables changed after log index `after`, as JSON; undefined = no answer now. */
  changedAfter(
    store: ReadableStore,
    version: number,
    after: number,
    tables: string,
  ): string | undefined {
    const pin = store.pinPublished();
    // Give no answer if the database changed since the statement began: its list `tables` may then be outdated.
    const isTooNew = pin.version.change !== version;
    const before = this.#watched.get(store);
    try {
      if (isTooNew) return undefined;
      const watched = before ?? new Watched(store, pin, tables);
      watched.advance(pin, tables);
      // Use the result only if both compared versions are still pinned, or their pages may have been overwritten.
      if (watched.pin.usable && pin.usable) return this.#keep(store, watched, pin, after);
      this.#forget(store);
      return undefined;
    } catch (error) {
      // The error left this database's change tracking half updated, so discard it.
      this.#forget(store);
      if (!pin.usable || before?.pin.usable === false) return undefined;
      throw error;
    } finally {
      if (this.#watched.get(store)?.pin !== pin) store.release(pin);
    }
  }

  #keep(store: ReadableStore, watched: Watched, pin: Pin, after: number): string {
    if (watched.pin !== pin) store.release(watched.pin);
    watched.pin = pin;
    watched.unaskedSweeps = 0;
    this.#timer ??= this.#clock.after(SWEEP_MS, this.#sweep);
    this.#watched.set(store, watched);
    const addsStatistics = watched.statisticsAddedAt > after || undefined;
    return JSON.stringify({
      index: pin.version.index,
      tables: watched.since(after),
      addsStatistics,
    });
  }

  /** Listeners ask only after a change, so a database without changes stays tracked for any length of time. */
  readonly #sweep = (): void => {
    for (const [store, watched] of this.#watched) {
      if (!watched.renewPin() && ++watched.unaskedSweeps >= UNASKED_SWEEPS) this.#forget(store);
    }
    this.#timer = this.#watched.size > 0 ? this.#clock.after(SWEEP_MS, this.#sweep) : undefined;
  };

  #forget(store: ReadableStore): void {
    const watched = this.#watched.get(store);
    if (watched === undefined) return;
    store.release(watched.pin);
    this.#watched.delete(store);
  }

  close(): void {
    this.#timer?.cancel();
    for (const store of [...this.#watched.keys()]) this.#forget(store);
  }
}

/** Tracks which tables of one database have changed since the first request for that database's changes. */
class Watched {
  /** The database version at the last query for changes, kept to be compared with the next one. */
  pin: Pin;
  unaskedSweeps = 0;
  /** Log index at which `sqlite_stat1` was found to be new. Automatic statistics create it without a new cookie (M41). */
  statisticsAddedAt = 0;
  readonly #store: ReadableStore;
  /** Log index at which tracking of this database began. Earlier changes are unknown. */
  readonly #began: number;
  readonly #trees: PageTrees;
  /** The tables with their root pages: as the JSON that was last received, and parsed into a map by table name. */
  #tables: string;
  #roots: ReadonlyMap<string, readonly number[]>;
  /** For each table, the log index of the version in which its latest change was detected. */
  readonly #changed = new Map<string, number>();

  /** `tables` are the tables of the version, as JSON: [[name, root page], …]. */
  constructor(store: ReadableStore, pin: Pin, tables: string) {
    this.#store = store;
    this.pin = pin;
    this.#began = pin.version.index;
    this.#trees = new PageTrees(store.memory);
    this.#roots = rootsIn(tables);
    this.#tables = tables;
    this.#trees.update(undefined, pin.version, [], new Set([...this.#roots.values()].flat()));
  }

  /**
   * Pins the same content anew, since an old pin holds the memory of pages that a checkpoint has moved to the page file.
   * Returns false if the database has changed, or is gone.
   */
  renewPin(): boolean {
    const pin = attempt(() => this.#store.pinPublished());
    if (pin === undefined) return false;
    const isSame = pin.version.change === this.pin.version.change;
    this.#store.release(isSame ? this.pin : pin);
    if (isSame) this.pin = pin;
    return isSame;
  }

  /** Returns the tables that changed after log index `after`, or all tables if tracking began later than that. */
  since(after: number): readonly string[] {
    if (after < this.#began) return [...this.#roots.keys()].filter(isReported);
    return [...this.#changed].filter(([, index]) => index > after).map(([name]) => name);
  }

  #note(name: string, index: number): void {
    if (isReported(name)) this.#changed.set(name, index);
  }

  /** Records the tables that differ in `next`, so that no feed misses a change (TOLD). Both versions must be pinned. */
  advance(next: Pin, tables: string): void {
    const before = this.pin.version;
    const { index } = next.version;
    const pages = difference(this.#store.memory, before, next.version);
    if (pages.length === 0) return;
    if (schemaCookie(next.version.schema) !== schemaCookie(before.schema))
      this.#note(SCHEMA, index);
    if (tables !== this.#tables) {
      const roots = rootsIn(tables);
      for (const name of new Set([...this.#roots.keys(), ...roots.keys()])) {
        if (this.#roots.get(name)?.join() !== roots.get(name)?.join()) this.#note(name, index);
      }
      if (roots.has(STATISTICS) && !this.#roots.has(STATISTICS)) this.statisticsAddedAt = index;
      this.#tables = tables;
      this.#roots = roots;
    }
    const trees = new Set([...this.#roots.values()].flat());
    const changed = this.#trees.update(before, next.version, pages, trees);
    for (const [name, roots] of this.#roots) {
      if (name !== SCHEMA && roots.some((root) => changed.has(root))) this.#note(name, index);
    }
  }
}

/** Returns the root pages of tables and their indexes, by the name of the table. */
function rootsIn(tables: string): Map<string, number[]> {
  const roots = new Map([[SCHEMA, [1]]]);
  for (const [name, root] of tablesIn(tables)) {
    if (!roots.get(name)?.push(root)) roots.set(name, [root]);
  }
  return roots;
}

/** Parses and validates the list of tables, which any client can send. Throws QuorateError SQLITE_ERROR. */
function tablesIn(text: string): (readonly [name: string, root: number])[] {
  try {
    const list: unknown = JSON.parse(text);
    if (Array.isArray(list) && list.every(isTable)) return list;
  } catch {
    // The text is not JSON.
  }
  const message =
    'quorate_changes() expects a JSON list of tables in the form [[name, root page], …]';
  throw new QuorateError('SQLITE_ERROR', message, { rawCode: SQLITE.ERROR });
}

function isTable(value: unknown): value is readonly [name: string, root: number] {
  if (!Array.isArray(value)) return false;
  const [name, root] = value;
  return typeof name === 'string' && Number.isSafeInteger(root) && root > 0;
}

/** Whether changes of this table are reported. Those of Quorate's and SQLite's internal tables are not. */
function isReported(name: string): boolean {
  return name === SCHEMA || !isInternalName(name);
}
