import { type Clock, pause } from '../../common/base/index.ts';
import type { Call } from '../call.ts';
import { asQuorateError, notExecuted } from '../call-errors.ts';

const WAITS_FOR_FEED =
  'this client has called changes(), and its writes wait until that feed has started. The first row feed of a table needs the write lock to start';

/**
 * The feeds of a client that report changes "from now", and do not have their position yet. The client's next writes
 * wait for them, since a write that overtook the start would never be reported (TOLD). They also wait while a queue
 * creates its tables, which it could not do during their transactions.
 */
export class FeedStarts {
  readonly #clock: Clock;
  /** For each database, a promise that all its feeds so far have started or failed, and what a timeout says about it. */
  readonly #pending = new Map<string, { readonly all: Promise<void>; readonly why: string }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(database: string, started: Promise<unknown>, why = WAITS_FOR_FEED): void {
    const earlier = this.#pending.get(database)?.all;
    const all = Promise.allSettled([earlier, started]).then(() => undefined);
    this.#pending.set(database, { all, why });
    void all.then(async () => {
      // The waiting requests must leave before a new one may skip the wait, to keep their order.
      await pause(this.#clock, 0);
      if (this.#pending.get(database)?.all === all) this.#pending.delete(database);
    });
  }

  /** Waits for the feeds of a database; undefined = none is starting. */
  wait(database: string, call: Call): Promise<void> | undefined {
    const pending = this.#pending.get(database);
    if (pending === undefined) return undefined;
    return call
      .waitFor(pending.all, () => pending.why)
      .catch((error: unknown) => Promise.reject(notExecuted(asQuorateError(error), true)));
  }
}
