import type { Random } from '../../../src/common/base/index.ts';

/** Lower seeds never have all of production's settings, because tests and mutants rely on what happens in their runs. */
export const FIRST_SEED_LIKE_PRODUCTION = 15_000_000;

/** Draws `Profile.isLikeProduction`, which holds for half of the seeds. */
export function drawsProduction(seed: number, random: Random): boolean {
  return seed >= FIRST_SEED_LIKE_PRODUCTION && random.float() < 0.5;
}
