/** Consecutive seeds share two clusters in blocks of this size. */
const BLOCK = 50;

/**
 * Groups the seeds of an oracle by the seed of their cluster, because a cluster for each would take too long. Odd seeds
 * get an odd one, and a seed that is repeated alone gets the same as before.
 */
export function seedGroups(seeds: readonly number[]): [clusterSeed: number, seeds: number[]][] {
  const groups = new Map<number, number[]>();
  for (const seed of seeds) {
    const clusterSeed = BLOCK * Math.floor((seed - 1) / BLOCK) + (seed % 2 === 0 ? 2 : 1);
    groups.set(clusterSeed, [...(groups.get(clusterSeed) ?? []), seed]);
  }
  return [...groups];
}
