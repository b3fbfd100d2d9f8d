/**
 * How often a repeated set, as in `[a-z]{3000}`, has matched in each of the attempts that are under way. An attempt may
 * begin at every character, so the counts are kept as ascending ranges, of which there is often only one.
 */
export type Counts = readonly (readonly [first: number, last: number])[];

/** How often the set must and may match. */
export interface Repetition {
  readonly min: number;
  readonly max: number;
}

/** Adds an attempt that begins here. */
export function withZero(counts: Counts = []): Counts {
  const [lowest, ...others] = counts;
  return lowest !== undefined && lowest[0] <= 1 ? [[0, lowest[1]], ...others] : [[0, 0], ...counts];
}

/** Whether an attempt may leave the repetition. */
export function hasEnough(counts: Counts, { min }: Repetition): boolean {
  return counts[counts.length - 1][1] >= min;
}

/** Returns the counts after one more match, without those that can do nothing that another cannot. */
export function advanced(counts: Counts, { min, max }: Repetition): Counts {
  if (max === Infinity) {
    const highest = Math.min(counts[counts.length - 1][1] + 1, min);
    return [[highest, highest]];
  }
  const after: [number, number][] = [];
  for (const [first, last] of counts) {
    if (first >= max) break;
    after.push([first + 1, Math.min(last + 1, Math.max(first + 1, min))]);
    // Of the attempts that have enough, the latest can go on longest.
    if (last + 1 >= min) break;
  }
  return after;
}
