import type { Clock } from './clock.ts';
import type { Logger, LogLevel } from './log.ts';

const MINUTE_MS = 60_000;

/** Logs an ongoing problem without flooding the log: each message at most once per `repeatMs` (a minute). */
export class Notice {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #logger: Logger;
  readonly #repeatMs: number;
  readonly #saidAt = new Map<string, number>();

  constructor(clock: Pick<Clock, 'now'>, logger: Logger, repeatMs = MINUTE_MS) {
    this.#clock = clock;
    this.#logger = logger;
    this.#repeatMs = repeatMs;
  }

  /** Logs the message unless it was logged recently. Returns whether it was logged. */
  say(sentence: string, fields?: Parameters<Logger>[2], level: LogLevel = 'warn'): boolean {
    const now = this.#clock.now();
    for (const [said, at] of this.#saidAt) {
      if (now - at >= this.#repeatMs) this.#saidAt.delete(said);
    }
    if (this.#saidAt.has(sentence)) return false;
    this.#saidAt.set(sentence, now);
    this.#logger(level, sentence, fields);
    return true;
  }

  /** Logs that the condition has ended, but only if the condition itself was logged. */
  over(sentence: string): void {
    if (this.#saidAt.size === 0) return;
    this.#saidAt.clear();
    this.#logger('info', sentence);
  }
}
