import process from 'node:process';

const EVERY_MS = 100;

/** A line on a terminal that shows progress. Elsewhere it prints nothing. */
export class ProgressLine {
  #shownAt = Number.NEGATIVE_INFINITY;
  #isShown = false;

  show(text: () => string): void {
    const now = performance.now();
    if (!process.stderr.isTTY || now - this.#shownAt < EVERY_MS) return;
    this.#shownAt = now;
    this.#isShown = true;
    process.stderr.write(`\r${text()} `);
  }

  clear(): void {
    if (this.#isShown) process.stderr.write('\r\x1b[K');
    this.#isShown = false;
  }
}

export type Progress = (done: number, total: number) => void;

/** Calls `run` and shows its progress line until it finishes. */
export function withProgress<T>(
  text: (done: number, total: number) => string,
  run: (progress: Progress) => Promise<T>,
): Promise<T> {
  const line = new ProgressLine();
  return run((done, total) => line.show(() => text(done, total))).finally(() => line.clear());
}
