import type { Clock } from '../interfaces/clock.ts';
import type { Logger, LogLevel } from '../interfaces/log.ts';

const MINUTE_MS = 60_000;

/** Logs an ongoing problem without flooding the log: each message at most once per `repeatMs` (a minute). */
export class Notice {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #logger: Logger;
  readonly #repeatMs: number;
  readonly #loggedAt = new Map<string, number>();

  constructor(clock: Pick<Clock, 'now'>, logger: Logger, repeatMs = MINUTE_MS) {
    this.#clock = clock;
    this.#logger = logger;
    this.#repeatMs = repeatMs;
  }

  /** Logs the message unless it was logged recently. Returns whether it was logged. */
  log(sentence: string, fields?: Parameters<Logger>[2], level: LogLevel = 'warn'): boolean {
    const now = this.#clock.now();
    for (const [logged, at] of this.#loggedAt) {
      if (now - at >= this.#repeatMs) this.#loggedAt.delete(logged);
    }
    if (this.#loggedAt.has(sentence)) return false;
    this.#loggedAt.set(sentence, now);
    this.#logger(level, sentence, fields);
    return true;
  }

  /** Logs that the condition has ended, but only if the condition itself was logged. */
  resolved(sentence: string): void {
    if (this.#loggedAt.size === 0) return;
    this.#loggedAt.clear();
    this.#logger('info', sentence);
  }
}
