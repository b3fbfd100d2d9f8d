import { type Cluster, type Database, databaseHandleOf } from '../../client/index.ts';
import { QuorateError } from '../../common/base/index.ts';
import { sleep, systemClock } from '../../common/platform/index.ts';

/** Shortest wait for a leader, whatever the driver's timeout: replacing one whose host has failed takes seconds. */
const WAIT_MS_MIN = 5_000;
/** Interval at which the cluster is asked for its leader while a call takes long, or there is none. */
const ASK_MS = 250;
/** Time for one such question. A server that does not answer is given up after 2 s, and the next one asked. */
const ANSWER_MS = 3_000;
const END_CALLS_MS = 10;

/**
 * Limits how long a call waits while the cluster has no leader. A timeout on the call would not do, since it would
 * also end a slow statement on a healthy cluster.
 */
export class LeaderWatch {
  readonly #cluster: Cluster;
  readonly #servers: readonly string[];
  #leaderSeenAt = Number.NEGATIVE_INFINITY;
  #isAsking = false;
  /** True from when a call has been given up until a leader is seen. */
  isLeaderless = false;

  constructor(cluster: Cluster, servers: readonly string[]) {
    this.#cluster = cluster;
    this.#servers = servers;
  }

  /** Runs a call on `database`. Throws TIMEOUT, at once if an earlier call has waited in vain. */
  async run<T>(database: Database, timeoutMs: number, call: () => Promise<T>): Promise<T> {
    if (this.isLeaderless) throw this.#noLeader(undefined);
    return await this.limit(database, timeoutMs, call);
  }

  /** Like `run`, but always makes the call. Without a leader it may only clean up. */
  async limit<T>(database: Database, timeoutMs: number, call: () => Promise<T>): Promise<T> {
    const waitMs = Math.max(timeoutMs, WAIT_MS_MIN);
    const beganAt = systemClock.now();
    let isGivenUp = false;
    const check = (): void => {
      const waitedMs = systemClock.now() - Math.max(beganAt, this.#leaderSeenAt);
      isGivenUp ||= this.isLeaderless || waitedMs >= waitMs;
      if (isGivenUp) {
        this.isLeaderless = true;
        // This is repeated, because an adapter follows a failed write with a call that asks for its outcome.
        const handle = databaseHandleOf(database);
        const reason = new QuorateError('ABORTED', 'there is no leader');
        for (const each of [handle, ...handle.active]) each.endCalls(reason);
      }
      void this.#ask();
      timer = systemClock.after(isGivenUp ? END_CALLS_MS : ASK_MS, check);
    };
    let timer = systemClock.after(this.isLeaderless ? END_CALLS_MS : ASK_MS, check);
    try {
      return await call();
    } catch (error) {
      throw isGivenUp ? this.#noLeader(error) : error;
    } finally {
      timer.cancel();
    }
  }

  /** Asks for the leader: once, or during an outage until there is one. */
  async #ask(): Promise<void> {
    if (this.#isAsking) return;
    this.#isAsking = true;
    for (;;) {
      const leader = await this.#cluster.leader({ timeoutMs: ANSWER_MS }).catch(() => undefined);
      if (leader !== undefined) {
        this.#leaderSeenAt = systemClock.now();
        this.isLeaderless = false;
      }
      if (!this.isLeaderless) break;
      await sleep(systemClock, ASK_MS);
    }
    this.#isAsking = false;
  }

  #noLeader(cause: unknown): QuorateError {
    const text = `the Quorate cluster at ${this.#servers.join(', ')} has no leader or cannot be reached`;
    if (cause instanceof QuorateError && cause.outcome === 'unknown') {
      const unknown = `${text}, and this write may or may not have been committed`;
      return new QuorateError('OUTCOME_UNKNOWN', unknown, { outcome: 'unknown' });
    }
    return new QuorateError('TIMEOUT', text, { outcome: 'rolled-back', retryable: true });
  }
}
