import process from 'node:process';
import type { BuildProgress } from '../../backups/index.ts';
import { printable, QuorateError } from '../../common/base/index.ts';
import { answerTo } from '../terminal/confirm.ts';
import { untilStopped } from '../terminal/interrupt.ts';
import { pagesDoneText } from '../terminal/page-progress.ts';
import { ProgressLine } from '../terminal/progress-line.ts';

const TICK_MS = 250;
const LOG_EVERY_MS = 15_000;
const ERASE_REST_OF_LINE = '\x1b[K';

/**
 * Shows what a restore or copy is doing, and for how long it has run: in one line on a terminal, and elsewhere with a new
 * line now and then.
 */
export class RestoreProgress {
  readonly #line = new ProgressLine();
  readonly #beganAt = performance.now();
  readonly #timer = setInterval(() => this.show(), TICK_MS);
  #loggedAt = this.#beganAt;
  #isAsking = false;
  #describe = (): string => 'connecting';

  set phase(text: string) {
    this.#describe = () => text;
  }

  readonly follow: BuildProgress = (describe) => {
    this.#describe = describe;
  };

  /** Returns the `progress` option for the database with this label. */
  pagesOf(label: string): (donePages: number, totalPages: number) => void {
    return (done, total) => {
      this.phase = `${label}: ${done < total ? pagesDoneText(done, total) : 'committing'}`;
    };
  }

  /** Updates the display. Work that keeps timers from running has to call this itself. */
  show(): void {
    if (this.#isAsking) return;
    const now = performance.now();
    const text = (): string =>
      `${this.#describe()} (${Math.floor((now - this.#beganAt) / 1000)} s)`;
    if (process.stderr.isTTY) this.#line.show(() => printable(text()) + ERASE_REST_OF_LINE);
    else if (now - this.#loggedAt >= LOG_EVERY_MS) {
      this.#loggedAt = now;
      this.warn(text());
    }
  }

  /** Prints a line to standard output. */
  print(text: string): void {
    this.#line.clear();
    console.log(text);
  }

  /** Prints a line to standard error. */
  warn(text: string): void {
    this.#line.clear();
    console.error(printable(`quorate: ${text}`));
  }

  /** Asks a question on the terminal, and shows no progress until it is answered. */
  async ask(question: string, signal: AbortSignal): Promise<string> {
    this.#line.clear();
    this.#isAsking = true;
    const answer = await answerTo(question, signal);
    this.#isAsking = false;
    return answer;
  }

  close(): void {
    clearInterval(this.#timer);
    this.#line.clear();
  }
}

/** Calls `run` with a signal for Ctrl-C, and resolves to its exit code. `describeProgress` says what an interrupted run has done. */
export function withRestoreProgress(
  run: (signal: AbortSignal, progress: RestoreProgress) => Promise<number>,
  describeProgress: () => string,
): Promise<number> {
  return untilStopped(async (signal) => {
    const progress = new RestoreProgress();
    try {
      return await run(signal, progress);
    } catch (error) {
      if (!signal.aborted) throw error;
      const isUnknown = error instanceof QuorateError && error.outcome === 'unknown';
      progress.warn(`stopped; ${isUnknown ? error.message : describeProgress()}`);
      return 130;
    } finally {
      progress.close();
    }
  });
}
