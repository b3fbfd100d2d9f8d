/** Maximum number of SQL texts that are remembered as slow. */
const STATEMENTS_MAX = 256;
/** How many executions of a slow query go to another thread before it is tried on the calling thread again. */
const SKIPS = 64;

/** Remembers queries that took too long on the calling thread, so that their next executions go to another thread. */
export class SlowStatements {
  /** For each slow SQL text: how many more executions are sent straight to another thread. */
  readonly #skipsLeft = new Map<string, number>();

  /** Records that the query with this SQL text took too long to run on the calling thread. */
  add(text: string): void {
    if (this.#skipsLeft.size >= STATEMENTS_MAX) this.#skipsLeft.clear();
    this.#skipsLeft.set(text, SKIPS);
  }

  /**
   * Whether this query recently took too long on the calling thread, and so should run on another thread. After `SKIPS`
   * such answers it returns false, so that the query is tried on the calling thread again.
   */
  skip(text: string): boolean {
    const left = this.#skipsLeft.get(text);
    if (left === undefined) return false;
    if (left > 1) this.#skipsLeft.set(text, left - 1);
    else this.#skipsLeft.delete(text);
    return true;
  }
}
