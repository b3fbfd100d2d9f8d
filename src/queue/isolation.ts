import { waitWhile } from '../client/index.ts';
import { type Clock, TaskQueue } from '../common/base/index.ts';

/**
 * Lets a job run alone among the workers of one client. If a process dies with several jobs, nobody knows which of them has
 * killed it. So only a job that was alone can fail for that (BLAME).
 */
export class Isolation {
  readonly #clock: Clock;
  readonly #turns = new TaskQueue();
  #running = 0;
  #isolated = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Whether a job runs alone or waits to do so. Workers must take and start no other job meanwhile. */
  get isActive(): boolean {
    return this.#isolated > 0;
  }

  async runWithOthers(run: () => Promise<void>): Promise<void> {
    this.#running++;
    await run();
    this.#running--;
  }

  /** Calls `run` once all other jobs have ended, or the job is no longer wanted. `run` must not reject. */
  async runAlone(isWanted: () => boolean, run: () => Promise<void>): Promise<void> {
    this.#isolated++;
    await this.#turns.run(async () => {
      await waitWhile(this.#clock, () => this.#running > 0 && isWanted(), Number.POSITIVE_INFINITY);
      await run();
    });
    this.#isolated--;
  }
}
