import process from 'node:process';

/* Generated tests take their seeds and lengths from here: QUORATE_SEED=1000 QUORATE_RUNS=500 npx vitest run FILE */

const { QUORATE_SEED = '1', QUORATE_RUNS } = process.env;

export const FIRST_SEED = Number(QUORATE_SEED);

/** Whether somebody has asked for a longer search, which may also print what it has tried. */
export const IS_SEARCH = QUORATE_RUNS !== undefined;

/** Returns the length of a test: its number of seeds or rounds, unless its file names another unit. */
export function runsOr(usual: number): number {
  return Number(QUORATE_RUNS ?? usual);
}

/** Returns the seeds of a test that usually has this many. */
export function seedsOr(usual: number): number[] {
  return Array.from({ length: runsOr(usual) }, (_, i) => FIRST_SEED + i);
}
