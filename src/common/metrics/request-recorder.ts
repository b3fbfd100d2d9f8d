import type { Clock } from '../base/index.ts';
import { Latency } from './latency.ts';
import type { RequestMeasurements, SlowStatement } from './public.ts';

/** Maximum number of error codes with their own counter. This bounds memory if a bug creates many codes. */
const CODES_MAX = 100;
/** Statements that take this long are remembered, in ms. */
export const SLOW_MS = 100;
/** Maximum number of slow statements that are remembered, and maximum length of each text. */
const SLOW_STATEMENTS_MAX = 50;
const SQL_LENGTH_MAX = 1_000;

/** Counts the requests of a node when they end. */
export class RequestRecorder {
  readonly commits = new Latency();
  readonly reads = new Latency();
  readonly #failures = new Map<string, number>();
  /** Slow statements by database and text. If there are too many, the one with the least total time is dropped. */
  readonly #slow = new Map<string, SlowStatement>();
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  failed(code: string): void {
    const known = this.#failures.has(code) || this.#failures.size < CODES_MAX ? code : 'OTHER';
    this.#failures.set(known, (this.#failures.get(known) ?? 0) + 1);
  }

  /** Records a statement that kept a thread busy for `SLOW_MS` or more. */
  slow(database: string, text: string, ms: number): void {
    const sql = text.length > SQL_LENGTH_MAX ? `${text.slice(0, SQL_LENGTH_MAX)}…` : text;
    const key = JSON.stringify([database, sql]);
    const { count = 0, totalMs = 0, maxMs = 0 } = this.#slow.get(key) ?? {};
    if (count === 0 && this.#slow.size >= SLOW_STATEMENTS_MAX) {
      const [least] = [...this.#slow].reduce((a, b) => (b[1].totalMs < a[1].totalMs ? b : a));
      this.#slow.delete(least);
    }
    this.#slow.set(key, {
      database,
      sql,
      count: count + 1,
      totalMs: totalMs + ms,
      maxMs: Math.max(maxMs, ms),
      lastAt: this.#clock.wallMs(),
    });
  }

  measurements(): Omit<RequestMeasurements, 'waitingWriters'> {
    return {
      commits: this.commits.histogram(),
      reads: this.reads.histogram(),
      failures: Object.fromEntries(this.#failures),
    };
  }

  slowStatements(): readonly SlowStatement[] {
    return [...this.#slow.values()].sort((one, other) => other.totalMs - one.totalMs);
  }
}
