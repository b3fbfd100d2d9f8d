/** The bytes of memory that are still available for buffering HTTP requests and responses, across all clients. */
export interface Memory {
  left: number;
}

/** The memory that one HTTP request and its response have reserved from the limit shared by all clients. */
export class Share {
  readonly #memory: Memory;
  #bytes = 0;

  constructor(memory: Memory) {
    this.#memory = memory;
  }

  /** Reserves this many bytes. Returns false, and reserves nothing, if not enough memory is left. */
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
