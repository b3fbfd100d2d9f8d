/** Maximum number of SQL texts that are remembered as slow. */
const TEXTS = 256;
/** How many executions of a slow query go to another thread before it is tried on the calling thread again. */
const RESTS = 64;

/** Remembers queries that took too long on the calling thread, so that their next executions go to another thread. */
export class SlowStatements {
  /** For each slow SQL text: how many more executions are sent straight to another thread. */
  readonly #rests = new Map<string, number>();

  /** Records that the query with this SQL text took too long to run on the calling thread. */
  add(text: string): void {
    if (this.#rests.size >= TEXTS) this.#rests.clear();
    this.#rests.set(text, RESTS);
  }

  /**
   * Whether this query recently took too long on the calling thread, and so should run on another thread. After `RESTS`
   * such answers it returns false, so that the query is tried on the calling thread again.
   */
  skip(text: string): boolean {
    const left = this.#rests.get(text);
    if (left === undefined) return false;
    if (left > 1) this.#rests.set(text, left - 1);
    else this.#rests.delete(text);
    return true;
  }
}
