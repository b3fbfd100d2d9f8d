import { type Random, randomBelow } from '../../../src/common/base/index.ts';

/** Lower seeds have no replicas, because tests and mutants rely on what happens in their runs. */
export const FIRST_SEED_WITH_REPLICAS = 13_000_000;
const SHARE_OF_SEEDS = 0.6;
const COUNTS = [1, 2, 2, 3];
const FAULT_EVERY_MS = [2_000, 4_000, 8_000];

export interface ReplicaPlan {
  /** How many replicas run at a time. */
  readonly count: number;
  /** Mean time between two faults or replacements of each. */
  readonly faultEveryMs: number;
}

/** Returns undefined for a run without replicas. */
export function drawReplicaPlan(seed: number, random: Random): ReplicaPlan | undefined {
  if (seed < FIRST_SEED_WITH_REPLICAS || random.float() >= SHARE_OF_SEEDS) return undefined;
  return {
    count: COUNTS[randomBelow(random, COUNTS.length)],
    faultEveryMs: FAULT_EVERY_MS[randomBelow(random, FAULT_EVERY_MS.length)],
  };
}
