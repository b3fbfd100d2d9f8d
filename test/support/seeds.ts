import process from 'node:process';

/* Generated tests take their seeds and lengths from here: QUORATE_SEED=1000 QUORATE_RUNS=500 npx vitest run FILE */

const { QUORATE_SEED = '1', QUORATE_RUNS, TEST_TIER } = process.env;

export const FIRST_SEED = Number(QUORATE_SEED);

/** Whether somebody has asked for a longer search, which tries all cases in place of a sample, and may print them. */
export const IS_SEARCH = QUORATE_RUNS !== undefined;

/** Whether this is `npm test`. The oracles that vitest.config.ts lists run briefly there, and in full in the long tier. */
export const IS_SHORT_TIER = TEST_TIER === 'short';

/** Whether only the quickest cases run: in `npm test`, unless it is a search. */
export const IS_BRIEF = IS_SHORT_TIER && !IS_SEARCH;

/** Returns the length of a test: its number of seeds or rounds, never a duration. */
export function runsOr(usual: number, short = usual): number {
  return Number(QUORATE_RUNS ?? (IS_SHORT_TIER ? short : usual));
}

/** Returns the seeds of a test that usually has this many. */
export function seedsOr(usual: number, short = usual): number[] {
  return Array.from({ length: runsOr(usual, short) }, (_, i) => FIRST_SEED + i);
}
