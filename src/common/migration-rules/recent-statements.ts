/** Longest statement, in characters and without its values, that migrations are checked against. */
export const STATEMENT_MAX = 1_000_000;
/** How much is remembered of one release. */
const RECENT_MAX = 1000;
const RECENT_CHARACTERS_MAX = 2 * STATEMENT_MAX;

/** The most recently used statements of a release, each with a value such as the time of its last use. */
export class RecentStatements<T> {
  readonly #statements = new Map<string, T>();
  #characters = 0;

  /** The total length of the statements. */
  get characters(): number {
    return this.#characters;
  }

  get(sql: string): T | undefined {
    return this.#statements.get(sql);
  }

  /** Returns the statements, the least recently used first. */
  entries(): Iterable<readonly [sql: string, value: T]> {
    return this.#statements;
  }

  /** Makes a statement the most recently used one, and forgets the oldest if there are too many. */
  set(sql: string, value: T): void {
    if (!this.#statements.delete(sql)) this.#characters += sql.length;
    this.#statements.set(sql, value);
    for (const oldest of this.#statements.keys()) {
      if (this.#statements.size <= RECENT_MAX && this.#characters <= RECENT_CHARACTERS_MAX) break;
      this.#statements.delete(oldest);
      this.#characters -= oldest.length;
    }
  }
}
