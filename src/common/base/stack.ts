import { wasmProgram } from './assembler.ts';

/** 8-byte values in a frame, and frames: 64 KB in all. SQLite and a request of the client need up to half of that. */
const FRAME_VALUES = 512;
const FRAMES = 16;

/**
 * Calls itself `frames` times. The first branch never runs, but gives each frame room for its values. Frames of
 * JavaScript would have to fill that room, which takes 60 times as long.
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
 * Throws the RangeError of a full stack unless there is room for the following work. A program may catch that error and
 * continue, so this must come before any change of shared state that must not be interrupted.
 */
export function requireStack(): void {
  descend ??= newProgram(0).run;
  descend(FRAMES);
}
