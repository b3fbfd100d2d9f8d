import type { LongQueue } from '../../../common/metrics/index.ts';

/** A wait is slow if it lasts this long, in ms, or if the write gives up. */
const SLOW_MS = 3_000;
/** A queue is long once its slow waits have been seen for this long, and with the wait itself for `LONG_MS`. */
const SEEN_MS = 500;
const LONG_MS = 4_000;
/** A queue is no longer long once no slow wait has been seen for this long. */
const QUIET_MS = 3_000;

/** A wait stands for its queue for this long, which bridges the time between two reports. */
const RECENT_MS = 1_500;

interface SlowQueue {
  last: LongQueue;
  readonly since: number;
  lastAt: number;
  isLong: boolean;
}

/**
 * Finds the databases whose writes wait too long although the lock keeps changing hands. One slow wait is not enough:
 * the writes behind a long holder have waited long too, but are through soon after it ends.
 */
export class LongQueues {
  /** In the order of their last slow waits. */
  readonly #slow = new Map<string, SlowQueue>();

  /** The longest recent wait for each database, the oldest record first. */
  readonly #longest = new Map<string, { readonly waitedMs: number; readonly at: number }>();

  /** Records a wait, and returns the longest recent one for its database. A short wait says little about a queue. */
  longestWait(database: string, waitedMs: number, now: number): number {
    for (const [name, { at }] of this.#longest) {
      if (now - at < RECENT_MS) break;
      this.#longest.delete(name);
    }
    const longest = this.#longest.get(database)?.waitedMs ?? 0;
    if (longest > waitedMs) return longest;
    this.#longest.delete(database);
    this.#longest.set(database, { waitedMs, at: now });
    return waitedMs;
  }

  /** Takes a report of a queue that moves. Returns true if the queue has become long with it. */
  note(queue: LongQueue, givesUp: boolean, now: number): boolean {
    const { database, waitedMs } = queue;
    if (waitedMs < SLOW_MS && !givesUp) return false;
    this.#forgetQuiet(now);
    const slow = this.#slow.get(database) ?? {
      last: queue,
      since: now,
      lastAt: now,
      isLong: false,
    };
    slow.last = queue;
    slow.lastAt = now;
    this.#slow.delete(database);
    this.#slow.set(database, slow);
    if (slow.isLong) return false;
    slow.isLong = now - slow.since >= Math.max(SEEN_MS, LONG_MS - waitedMs);
    return slow.isLong;
  }

  list(now: number): readonly LongQueue[] {
    this.#forgetQuiet(now);
    return [...this.#slow.values()].filter(({ isLong }) => isLong).map(({ last }) => last);
  }

  #forgetQuiet(now: number): void {
    for (const [database, { lastAt }] of this.#slow) {
      if (now - lastAt < QUIET_MS) return;
      this.#slow.delete(database);
    }
  }
}
