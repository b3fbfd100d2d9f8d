const BLOCK_BYTES = 16 * 1024;

/** Cuts `bytes`, which belong at `offset` of a file, into one part for each block. */
function* partsOf(
  offset: number,
  bytes: Uint8Array,
): Generator<[block: number, start: number, part: Uint8Array]> {
  for (let at = 0; at < bytes.length;) {
    const start = (offset + at) % BLOCK_BYTES;
    const part = bytes.subarray(at, at + BLOCK_BYTES - start);
    yield [Math.floor((offset + at) / BLOCK_BYTES), start, part];
    at += part.length;
  }
}

/** The content of a file in memory. Holes take no memory, since a node writes far from a temporary file's start. */
export class SparseFile {
  readonly #blocks = new Map<number, Uint8Array>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  read(offset: number, target: Uint8Array): number {
    const wanted = target.subarray(0, Math.max(0, this.#size - offset));
    for (const [number, start, part] of partsOf(offset, wanted)) {
      const block = this.#blocks.get(number);
      if (block === undefined) part.fill(0);
      else part.set(block.subarray(start, start + part.length));
    }
    return wanted.length;
  }

  write(offset: number, bytes: Uint8Array): void {
    for (const [number, start, part] of partsOf(offset, bytes)) {
      const block = this.#blocks.get(number) ?? new Uint8Array(BLOCK_BYTES);
      block.set(part, start);
      this.#blocks.set(number, block);
    }
    this.#size = Math.max(this.#size, offset + bytes.length);
  }

  truncate(sizeBytes: number): void {
    for (const [number, block] of this.#blocks) {
      if (number * BLOCK_BYTES >= sizeBytes) this.#blocks.delete(number);
      else block.fill(0, sizeBytes - number * BLOCK_BYTES);
    }
    this.#size = sizeBytes;
  }
}
