import { type Random, randomBelow } from '../../../src/common/base/index.ts';

/** In lower seeds nobody relays, because tests and mutants rely on what happens in their runs. */
export const FIRST_SEED_WITH_RELAYS = 14_000_000;
/** Infinity = the clients need a relay only where other faults cause that. */
const FAULT_EVERY_MS = [Number.POSITIVE_INFINITY, 1_000, 3_000, 6_000];
const DEATH_SHARES = [0, 0.3, 0.8];

export interface RelayPlan {
  /** Mean time between two faults of the links of each client. */
  readonly faultEveryMs: number;
  /** Share of the relayed connections that end at a byte which is drawn beforehand. */
  readonly deathShare: number;
}

/** Returns undefined for a run in which nodes and clients know no relays, as in release 0.6.0. */
export function drawRelayPlan(seed: number, random: Random): RelayPlan | undefined {
  if (seed < FIRST_SEED_WITH_RELAYS) return undefined;
  return {
    faultEveryMs: FAULT_EVERY_MS[randomBelow(random, FAULT_EVERY_MS.length)],
    deathShare: DEATH_SHARES[randomBelow(random, DEATH_SHARES.length)],
  };
}
