/** The memory that clients of the port may still use, in bytes. */
export interface Memory {
  left: number;
}

/** The part of the port's memory budget that one request and its answer use. */
export class Share {
  readonly #memory: Memory;
  #bytes = 0;

  constructor(memory: Memory) {
    this.#memory = memory;
  }

  /** Returns false if there is no space; then nothing was taken. */
  take(bytes: number): boolean {
    if (bytes > this.#memory.left) return false;
    this.#memory.left -= bytes;
    this.#bytes += bytes;
    return true;
  }

  release(): void {
    this.#memory.left += this.#bytes;
    this.#bytes = 0;
  }
}
