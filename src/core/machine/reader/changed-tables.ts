import { type Clock, QuorateError, type Timer } from '../../../common/base/index.ts';
import { isInternalName } from '../../../common/migration-rules/index.ts';
import { difference, type Pin } from '../../pages/index.ts';
import type { ReadableStore } from '../store-directory.ts';
import { PageTrees } from './page-trees.ts';

/** After this time in ms without a question, a database is forgotten, since its record keeps old pages. */
const IDLE_MS = 30_000;
/** Position in the database header of the number that changes with the schema. */
const SCHEMA_COOKIE_AT = 40;
/** Stands for views, triggers and similar objects. Its root is page 1, which is also written for other reasons. */
const SCHEMA = 'sqlite_schema';

/**
 * Finds out which tables differ between versions of the databases, only from their pages. So writes have no extra cost,
 * whoever leads, and any node can answer. For each database that somebody asks about, the version of the last look
 * stays pinned, and the table of each page is known.
 */
export class ChangedTables {
  readonly #clock: Clock;
  readonly #watched = new Map<ReadableStore, Watched>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** See `ConnectionHooks.changes`. */
  look(store: ReadableStore, version: number, after: number, tables: string): string | undefined {
    const pin = store.pinPublished();
    // A newer version was published after the statement began, so `tables` may not fit it.
    const isTooNew = pin.version.change !== version;
    const before = this.#watched.get(store);
    try {
      if (isTooNew) return undefined;
      const watched = before ?? new Watched(store, pin, tables);
      watched.advance(pin, tables);
      // Pages of a version that was taken away meanwhile may have had any content.
      if (watched.pin.usable && pin.usable) return this.#keep(store, watched, pin, after);
      this.#forget(store);
      return undefined;
    } catch (error) {
      // The present knowledge is incomplete.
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
    watched.timer?.cancel();
    watched.timer = this.#clock.after(IDLE_MS, () => this.#forget(store));
    this.#watched.set(store, watched);
    return JSON.stringify({ index: pin.version.index, tables: watched.since(after) });
  }

  #forget(store: ReadableStore): void {
    const watched = this.#watched.get(store);
    if (watched === undefined) return;
    watched.timer?.cancel();
    store.release(watched.pin);
    this.#watched.delete(store);
  }

  close(): void {
    for (const store of [...this.#watched.keys()]) this.#forget(store);
  }
}

/** Tracks which tables of one database have changed since the first request for that database's changes. */
class Watched {
  /** Version of the last look. */
  pin: Pin;
  timer: Timer | undefined;
  readonly #store: ReadableStore;
  /** Log index of the first look. Earlier changes are unknown. */
  readonly #began: number;
  readonly #trees: PageTrees;
  /** Names and root pages as JSON, and the roots by name. */
  #tables: string;
  #roots: ReadonlyMap<string, readonly number[]>;
  #cookie: number;
  /** For each table, the log index of the look that found its last change. */
  readonly #changed = new Map<string, number>();

  /** `tables` are the tables of the version, as JSON: [[name, root page], …]. */
  constructor(store: ReadableStore, pin: Pin, tables: string) {
    this.#store = store;
    this.pin = pin;
    this.#began = pin.version.index;
    this.#trees = new PageTrees(store.memory);
    this.#roots = rootsIn(tables);
    this.#tables = tables;
    this.#cookie = this.#schemaCookie(pin);
    this.#trees.update(undefined, pin.version, [], new Set([...this.#roots.values()].flat()));
  }

  /** Returns the tables that have changed after a log index, or all if that is unknown. */
  since(after: number): readonly string[] {
    if (after < this.#began) return [...this.#roots.keys()].filter(isTold);
    return [...this.#changed].filter(([, index]) => index > after).map(([name]) => name);
  }

  #note(name: string, index: number): void {
    if (isTold(name)) this.#changed.set(name, index);
  }

  #schemaCookie({ version }: Pin): number {
    const header = this.#store.memory.pageIn(version.root, 1);
    if (header === undefined) return 0;
    return new DataView(header.buffer, header.byteOffset).getUint32(SCHEMA_COOKIE_AT);
  }

  /** Finds the differences in a newer version. The caller keeps both pins (TOLD). */
  advance(next: Pin, tables: string): void {
    const before = this.pin.version;
    const { index } = next.version;
    const pages = difference(this.#store.memory, before, next.version);
    if (pages.length === 0) return;
    const cookie = this.#schemaCookie(next);
    if (cookie !== this.#cookie) this.#note(SCHEMA, index);
    this.#cookie = cookie;
    if (tables !== this.#tables) {
      const roots = rootsIn(tables);
      for (const name of new Set([...this.#roots.keys(), ...roots.keys()])) {
        if (this.#roots.get(name)?.join() !== roots.get(name)?.join()) this.#note(name, index);
      }
      this.#tables = tables;
      this.#roots = roots;
    }
    this.#trees.update(before, next.version, pages, new Set([...this.#roots.values()].flat()));
    const changed = this.#trees.treesOf(pages);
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

/** Reads a program's description of its tables, which anybody can send. Throws QuorateError SQLITE_ERROR. */
function tablesIn(text: string): (readonly [name: string, root: number])[] {
  try {
    const list: unknown = JSON.parse(text);
    if (Array.isArray(list) && list.every(isTable)) return list;
  } catch {
    // The text is not JSON.
  }
  const message = 'quorate_changes() needs the tables as [[name, root page], …]';
  throw new QuorateError('SQLITE_ERROR', message, { rawCode: 1 });
}

function isTable(value: unknown): value is readonly [name: string, root: number] {
  if (!Array.isArray(value)) return false;
  const [name, root] = value;
  return typeof name === 'string' && Number.isSafeInteger(root) && root > 0;
}

/** Excludes tables of the engine, of locks and of SQLite itself. */
function isTold(name: string): boolean {
  return name === SCHEMA || !isInternalName(name);
}
