/** Maximum number of SQL texts that are remembered. */
const TEXTS = 256;
/** How many times a statement takes the slow path before the fast path is tried again. */
const RESTS = 64;

/** Remembers statements for which a fast path did not work, so that their next executions skip that attempt. */
export class SlowStatements {
  /** By SQL text: how many more times the statement takes the slow path. */
  readonly #rests = new Map<string, number>();

  /** Records that the fast path failed for this text. */
  add(text: string): void {
    if (this.#rests.size >= TEXTS) this.#rests.clear();
    this.#rests.set(text, RESTS);
  }

  /** Whether this text should take the slow path this time. */
  skip(text: string): boolean {
    const left = this.#rests.get(text);
    if (left === undefined) return false;
    if (left > 1) this.#rests.set(text, left - 1);
    else this.#rests.delete(text);
    return true;
  }
}
