import { wasmProgram } from './assembler.ts';

/**
 * `requireStack` checks for 64 KB of stack (16 frames of 512 8-byte values).
 * SQLite and a request need at most half of that.
 */
const FRAME_VALUES = 512;
const FRAMES = 16;

/**
 * A WebAssembly function that tests for free stack space by recursing `frames` times. Its first branch never runs, and
 * only makes each frame large. JavaScript would have to write to its frames, which takes 60 times as long.
 */
const newProgram = wasmProgram({
  parameters: ['frames'],
  locals: [],
  source: `
    (if-value (<signed frames 0)
      (to32 (times ${FRAME_VALUES} (to64 (recurse 0))) (times ${FRAME_VALUES - 1} (add64)))
      (if-value frames (+ (recurse (- frames 1)) 1) 0))`,
});

let descend: ((frames: number) => number) | undefined;

/**
 * Throws a stack overflow RangeError unless the stack has room for the work that follows. An application may catch that
 * error and continue, so call this before any change to shared state that must not be interrupted.
 */
export function requireStack(): void {
  descend ??= newProgram(0).run;
  descend(FRAMES);
}
