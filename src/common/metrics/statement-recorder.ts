import { type Clock, SeededRandom } from '../base/index.ts';
import type { SlowStatement } from './public.ts';
import { applicationSql } from './shown-sql.ts';

/** A statement that runs or waits for this long, in ms, is always recorded. */
export const SLOW_MS = 100;
/** Sampling aims at one sample in this many ms, down to one statement in `STRIDE_MAX`. */
const SAMPLE_MS = 10;
const STRIDE_MAX = 1_024;
/** When this many statements are known, the half with the least total time is forgotten. */
const KEPT_MAX = 500;
const LISTED_MAX = 50;

/** One run of a statement or batch, which stands for `weight` runs. */
export interface StatementSample {
  readonly database: string;
  readonly statements: readonly { readonly sql: string }[];
  readonly weight: number;
  readonly ranMs: number;
  readonly waitedMs?: number;
}

/** Adds up the time of one thread's statements. The more of them run, the smaller is the share that it looks at. */
export class StatementRecorder {
  readonly #clock: Clock;
  readonly #random = new SeededRandom(1);
  readonly #totals = new Map<string, SlowStatement>();
  /** Each statement is sampled with a chance of one in this many. */
  #stride = 1;
  #toSkip = 0;
  #sampledAt = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Call this once for each statement. Returns the weight with which to record it; 0 = leave it out. */
  draw(): number {
    if (this.#toSkip-- > 0) return 0;
    const weight = this.#stride;
    const now = this.#clock.now();
    const steps = (now - this.#sampledAt) / SAMPLE_MS;
    this.#sampledAt = now;
    this.#stride = Math.max(1, Math.min(STRIDE_MAX, 2 * weight, Math.round(weight / steps)));
    // Geometric gaps give each statement the same chance, even if the application repeats a fixed sequence.
    this.#toSkip = Math.floor(Math.log(1 - this.#random.float()) / Math.log(1 - 1 / this.#stride));
    return weight;
  }

  record({ database, statements, weight, ranMs, waitedMs = 0 }: StatementSample): void {
    const sql = applicationSql(database, statements);
    if (sql === '') return;
    addTo(this.#totals, {
      database,
      sql,
      count: weight,
      totalMs: weight * ranMs,
      waitedMs: weight * waitedMs,
      maxMs: ranMs,
      lastAt: this.#clock.wallMs(),
    });
    if (this.#totals.size < KEPT_MAX) return;
    for (const least of byTotalTime(this.#totals).slice(KEPT_MAX / 2))
      this.#totals.delete(keyOf(least));
  }

  /** Returns the statements with the most total time, counting in those of another thread. */
  list(others: readonly SlowStatement[] = []): readonly SlowStatement[] {
    const totals = new Map(this.#totals);
    for (const other of others) addTo(totals, other);
    return byTotalTime(totals).slice(0, LISTED_MAX);
  }
}

function keyOf({ database, sql }: SlowStatement): string {
  return JSON.stringify([database, sql]);
}

function addTo(totals: Map<string, SlowStatement>, more: SlowStatement): void {
  const key = keyOf(more);
  const { count = 0, totalMs = 0, waitedMs = 0, maxMs = 0, lastAt = 0 } = totals.get(key) ?? {};
  totals.set(key, {
    ...more,
    count: count + more.count,
    totalMs: totalMs + more.totalMs,
    waitedMs: waitedMs + more.waitedMs,
    maxMs: Math.max(maxMs, more.maxMs),
    lastAt: Math.max(lastAt, more.lastAt),
  });
}

function byTotalTime(totals: ReadonlyMap<string, SlowStatement>): SlowStatement[] {
  return [...totals.values()].sort((one, other) => other.totalMs - one.totalMs);
}
