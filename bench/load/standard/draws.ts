import { type Random, randomBelow } from '../../../src/common/base/index.ts';

/** Returns an integer from `low` to `high`, both included. */
export function between(random: Random, low: number, high: number): number {
  return low + randomBelow(random, high - low + 1);
}

export function happens(random: Random, percent: number): boolean {
  return randomBelow(random, 100) < percent;
}

/** Deals choices as from a shuffled deck with `weight` cards of each, so that even a short run is close to the mix. */
export function dealer<T extends { readonly weight: number }>(
  random: Random,
  choices: readonly T[],
): () => T {
  let deck: T[] = [];
  return () => {
    if (deck.length === 0) deck = choices.flatMap((choice) => Array<T>(choice.weight).fill(choice));
    return deck.splice(randomBelow(random, deck.length), 1)[0];
  };
}
