import { type Random, randomBelow, type ThresholdName } from '../../../src/common/base/index.ts';

/** Lower seeds turn automatic statistics off, because tests and mutants rely on what happens in their runs. */
export const FIRST_SEED_WITH_STATISTICS = 16_000_000;

/** The values from which a seed draws. With `analysisMs` 0, each index is a step of its own that a new leader can resume. */
const TINY = {
  analyzedPages: [1],
  analyzedRows: [1, 5],
  analysisDelayMs: [250, 1_000],
  analysisMs: [0, 10_000],
} as const satisfies Partial<Record<ThresholdName, readonly number[]>>;

export type StatisticsThreshold = keyof typeof TINY;
export type StatisticsPlan = Readonly<Partial<Record<StatisticsThreshold, number>>>;

/** Draws `Profile.statistics`. */
export function drawStatisticsPlan(seed: number, random: Random): StatisticsPlan | undefined {
  if (seed < FIRST_SEED_WITH_STATISTICS) return undefined;
  return Object.fromEntries(
    Object.entries(TINY).map(([name, values]) => [
      name,
      values[randomBelow(random, values.length)],
    ]),
  );
}
