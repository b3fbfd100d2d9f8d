import type { Clock, Defect, DefectCounts, Logger } from '../base/index.ts';

/** For how long the status names a defect. */
const RECENT_MS = 3_600_000;

/** Logs and counts the defects that a node has survived. */
export class DefectRecorder {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #log: Logger;
  readonly #counts = { sql: 0, reader: 0, consensus: 0, application: 0 };
  #lastAt = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'now'>, log: Logger) {
    this.#clock = clock;
    this.#log = log;
  }

  readonly add = ({ thread, database, reason, stack, isTooDeep }: Defect): void => {
    const effect = 'so the node has replaced an instance of SQLite, and goes on';
    if (isTooDeep) {
      this.#log('warn', `a statement was nested too deeply, ${effect}`, { thread, database });
      return;
    }
    this.#counts[thread]++;
    this.#lastAt = this.#clock.now();
    const message = `a statement has met a defect in Quorate, ${effect}. Please report it`;
    this.#log('error', message, { thread, database, reason, stack });
  };

  get counts(): DefectCounts {
    return { ...this.#counts };
  }

  /** The time since the last defect, in whole ms; undefined = there was none in the last hour. */
  get recentAgeMs(): number | undefined {
    const ageMs = this.#clock.now() - this.#lastAt;
    return ageMs < RECENT_MS ? Math.round(ageMs) : undefined;
  }
}
