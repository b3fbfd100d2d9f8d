/** Size of the ring buffer of recent entries. Ids that differ by less than this never share a slot. */
const RECENT = 256;

/**
 * A table of pending operations, for consecutive ids that mostly finish in order. Used instead of a `Map`, which
 * reallocates its hash table every few dozen entries and keeps removed values alive through the old tables.
 */
export class IdTable<T> {
  /** The id in each slot of the ring buffer. Allocated on first use, because many tables are never used. */
  #numbers: number[] = [];
  #recent: (T | undefined)[] = [];
  /** Entries whose slot in the ring buffer of recent entries was taken by a later id. */
  readonly #older = new Map<number, T>();
  /** Number of entries. Only this class changes it. */
  size = 0;
  #last = 0;

  get(number: number): T | undefined {
    const at = number % RECENT;
    return this.#numbers[at] === number ? this.#recent[at] : this.#older.get(number);
  }

  /** Adds a value under the next id and returns that id. Do not use both `add` and `set` on one table. */
  add(value: T): number {
    this.set(++this.#last, value);
    return this.#last;
  }

  /** Adds or replaces the value of an id. Ids are integers above 0. */
  set(number: number, value: T): void {
    if (this.#recent.length === 0) {
      this.#numbers = new Array<number>(RECENT).fill(0);
      this.#recent = new Array<T | undefined>(RECENT).fill(undefined);
    }
    if (this.get(number) === undefined) this.size++;
    else if (this.#older.has(number)) {
      this.#older.set(number, value);
      return;
    }
    const at = number % RECENT;
    const before = this.#recent[at];
    if (before !== undefined && this.#numbers[at] !== number) {
      this.#older.set(this.#numbers[at], before);
    }
    this.#numbers[at] = number;
    this.#recent[at] = value;
  }

  delete(number: number): boolean {
    const at = number % RECENT;
    if (this.#numbers[at] === number && this.#recent[at] !== undefined) {
      this.#recent[at] = undefined;
      this.#numbers[at] = 0;
    } else if (!this.#older.delete(number)) return false;
    this.size--;
    return true;
  }

  /** Removes a value and returns it. */
  take(number: number): T | undefined {
    const value = this.get(number);
    this.delete(number);
    return value;
  }

  /** Returns the values, sorted by id. */
  values(): T[] {
    const all: [number, T][] = [...this.#older];
    for (let at = 0; at < this.#recent.length && all.length < this.size; at++) {
      const value = this.#recent[at];
      if (value !== undefined) all.push([this.#numbers[at], value]);
    }
    return all.sort(([a], [b]) => a - b).map(([, value]) => value);
  }

  clear(): void {
    this.#numbers.fill(0);
    this.#recent.fill(undefined);
    this.#older.clear();
    this.size = 0;
  }
}
