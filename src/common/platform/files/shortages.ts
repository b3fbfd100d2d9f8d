import { adviceFor, isShortage, type Logger, messageOf, Notice } from '../../base/index.ts';
import { sleep } from '../timers/abort.ts';
import { systemClock } from '../timers/clock.ts';

/** Under a burst of connections, a descriptor that becomes free is soon taken again, so attempts must be frequent. */
const PAUSE_MS = 20;
/** How long a call waits unless `isEndless` is set. */
const WAIT_MS = 30_000;

/** Repeats file system calls that fail because the process or host is short of something, and says what is short. */
export class Shortages {
  /** Set while this process holds the directory's lock, as a node does, which has no better choice than to wait. */
  isEndless = false;
  readonly #notice: Notice;

  constructor(log: Logger) {
    this.#notice = new Notice(systemClock, log);
  }

  /** `call` must be safe to repeat. A sync is not: after a failure, the next one may succeed without the data. */
  outlast<T>(call: () => Promise<T>): Promise<T> {
    return call().catch((error: unknown) => this.#repeat(call, error));
  }

  async #repeat<T>(call: () => Promise<T>, first: unknown): Promise<T> {
    const giveUpAt = systemClock.now() + WAIT_MS;
    let error = first;
    while (isShortage(error) && (this.isEndless || systemClock.now() < giveUpAt)) {
      const text = `this node waits until it can use its files again. ${adviceFor(error)}`;
      this.#notice.log(text, { reason: messageOf(error) });
      await sleep(systemClock, PAUSE_MS);
      try {
        return await call();
      } catch (again) {
        error = again;
      }
    }
    throw error;
  }
}
