/** Number of databases whose last change is remembered. */
const DATABASES_MAX = 16_384;

/** Which databases the log entries after a given index have changed, up to the entry `index`. */
export interface DatabaseChanges {
  readonly index: number;
  /** False if that is not known, so that any database may have changed. */
  readonly isKnown: boolean;
  readonly databases: readonly string[];
}

/**
 * Remembers by which log index each database was last written or deleted. An index may be later than the change, but
 * never earlier, or a feed would miss it (TOLD). A node fills it from the entries that it applies, and a client from the
 * nodes' answers.
 */
export class ChangedDatabases {
  readonly #indexes = new Map<string, number>();
  readonly #capacity: number;
  /** Any database may have changed up to this index. */
  #unknownUpTo = 0;

  constructor(capacity = DATABASES_MAX) {
    this.#capacity = capacity;
  }

  record(databases: readonly string[], index: number): void {
    for (const name of databases) {
      if (index > this.lastChange(name)) this.#indexes.set(name, index);
    }
    if (this.#indexes.size <= this.#capacity) return;
    const indexes = Float64Array.from(this.#indexes.values()).sort();
    this.recordUnknown(indexes[indexes.length - Math.ceil(this.#capacity / 2)]);
  }

  /** Records that any database may have changed up to `index`, as when a snapshot takes the place of entries. */
  recordUnknown(index: number): void {
    if (index <= this.#unknownUpTo) return;
    this.#unknownUpTo = index;
    for (const [name, last] of this.#indexes) if (last <= index) this.#indexes.delete(name);
  }

  lastChange(database: string): number {
    return this.#indexes.get(database) ?? this.#unknownUpTo;
  }

  /** Returns the databases that have changed after `index`; undefined = any may have. */
  after(index: number): string[] | undefined {
    if (index < this.#unknownUpTo) return undefined;
    const changed: string[] = [];
    this.#indexes.forEach((last, name) => {
      if (last > index) changed.push(name);
    });
    return changed;
  }
}
