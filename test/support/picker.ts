import { type Random, randomBelow } from '../../src/common/base/index.ts';

/** Returns a function that draws one of its choices from `random`. */
export function picker(random: Random): <T>(choices: readonly T[]) => T {
  return (choices) => choices[randomBelow(random, choices.length)];
}
