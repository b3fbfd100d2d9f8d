import { type Clock, withResolvers } from '../base/index.ts';

/** The latest response of another thread. `isCurrent` is false if the thread was too busy to give a new one. */
export interface LatestAnswer<T> {
  readonly value: T | undefined;
  readonly isCurrent: boolean;
}

/** Lets concurrent callers share one pending request, so that requests to a busy thread do not pile up. */
export class SharedQuestion<T> {
  readonly #clock: Clock;
  readonly #patienceMs: number;
  readonly #ask: () => Promise<T>;
  #last: T | undefined;
  #asking: Promise<boolean> | undefined;

  constructor(clock: Clock, patienceMs: number, ask: () => Promise<T>) {
    this.#clock = clock;
    this.#patienceMs = patienceMs;
    this.#ask = ask;
  }

  /** Resolves within `patienceMs`, with the previous answer if there is no new one. Never rejects. */
  async latest(): Promise<LatestAnswer<T>> {
    this.#asking ??= this.#next();
    const { promise, resolve } = withResolvers<boolean>();
    const timer = this.#clock.after(this.#patienceMs, () => resolve(false));
    void this.#asking.then(resolve);
    const isCurrent = await promise;
    timer.cancel();
    return { value: this.#last, isCurrent };
  }

  async #next(): Promise<boolean> {
    try {
      this.#last = await this.#ask();
      return true;
    } catch {
      return false;
    } finally {
      this.#asking = undefined;
    }
  }
}
