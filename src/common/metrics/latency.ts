import type { LatencyHistogram } from './public.ts';

/** Upper bounds of the buckets. They range from a one-row read to a statement that reaches the default deadline. */
const BOUNDS_MS = [
  0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 30_000,
];

/** A histogram of durations. */
export class Latency {
  readonly #counts = new Array<number>(BOUNDS_MS.length + 1).fill(0);
  #totalMs = 0;

  record(ms: number): void {
    let bucket = 0;
    while (ms > BOUNDS_MS[bucket]) bucket++;
    this.#counts[bucket]++;
    this.#totalMs += ms;
  }

  histogram(): LatencyHistogram {
    return {
      count: this.#counts.reduce((sum, each) => sum + each),
      totalMs: this.#totalMs,
      boundsMs: BOUNDS_MS,
      counts: [...this.#counts],
    };
  }
}

/** Adds the histograms of two threads. */
export function addHistograms(one: LatencyHistogram, other: LatencyHistogram): LatencyHistogram {
  return {
    count: one.count + other.count,
    totalMs: one.totalMs + other.totalMs,
    boundsMs: one.boundsMs,
    counts: one.counts.map((count, i) => count + other.counts[i]),
  };
}
