/** Padding after each buffer: copies move eight bytes at a time, so they touch up to seven bytes past the end. */
export const SPARE_BYTES = 8;
/** Above this length, WebAssembly's `memory.copy` instruction is faster than a loop. */
const LOOP_BYTES_MAX = 64;

/** Returns assembler source that copies from the variable `from` to `out` until `stop`, advancing both. */
export function copyWords(from: string): string {
  return `(do-while (< out stop) (store64 out (load64 ${from})) (+= out 8) (+= ${from} 8))`;
}

/** Returns code that copies a long range with `memory.copy` and a short one in a loop. The ranges must not overlap. */
export function copyBytes(from: string): string {
  return `(if-else (> (- stop out) ${LOOP_BYTES_MAX}) (copy out ${from} (- stop out)) ${copyWords(from)})`;
}
