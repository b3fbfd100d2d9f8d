// Safe integers in shared memory, each in two 32-bit words with the low word first. The two halves are not written
// atomically together, so a reader on another thread needs a sequence lock to avoid mixing two values.

export function storeWordPair(words: Int32Array, at: number, value: number): void {
  Atomics.store(words, at, value | 0);
  Atomics.store(words, at + 1, Math.floor(value / 2 ** 32));
}

export function loadWordPair(words: Int32Array, at: number): number {
  return Atomics.load(words, at + 1) * 2 ** 32 + (Atomics.load(words, at) >>> 0);
}
