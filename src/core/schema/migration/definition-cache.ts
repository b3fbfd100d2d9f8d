import { BoundedCache } from '../../../common/base/index.ts';
import type { Connection } from '../../engine/index.ts';

/** The capacity of a cache about single tables. */
export const TABLES: Capacity = { characters: 1_000_000, entries: Number.POSITIVE_INFINITY };
/** The capacity of a cache about whole schemas. A thousand ordinary tables have half a million characters. */
export const SCHEMAS: Capacity = { characters: 4_000_000, entries: 8 };

interface Capacity {
  readonly characters: number;
  readonly entries: number;
}

/** Remembers what was last derived from definitions, by a text that has them all. A migration changes few of them. */
export class DefinitionCache<T> {
  /** One cache for each instance of SQLite, so that the work of a simulated node does not depend on earlier ones. */
  readonly #caches = new WeakMap<object, BoundedCache<string, T>>();
  readonly #capacity: Capacity;

  constructor(capacity: Capacity) {
    this.#capacity = capacity;
  }

  get({ library }: Connection, definitions: string): T | undefined {
    return this.#caches.get(library)?.get(definitions);
  }

  set({ library }: Connection, definitions: string, value: T): T {
    const { characters, entries } = this.#capacity;
    const cache = this.#caches.getOrInsertComputed(library, () => new BoundedCache(characters));
    cache.set(definitions, value, Math.max(definitions.length, characters / entries));
    return value;
  }

  remember(connection: Connection, definitions: string, derive: () => T): T {
    return this.get(connection, definitions) ?? this.set(connection, definitions, derive());
  }
}
