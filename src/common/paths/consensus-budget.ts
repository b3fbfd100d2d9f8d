import { BoundedCache, type Clock } from '../base/index.ts';

/**
 * For how long the reads of clients on sockets may hold the consensus thread, whose heartbeats and commits wait for them
 * (M8). The first three are as in `APPLICATION_LIMITS`.
 */
export const CONSENSUS_LIMITS = {
  readMs: 1.5,
  readOperations: 20_000,
  readTransactionMs: 100,
  /** A single read that takes less than this does not count: passing it on would cost this thread about as much. */
  quickReadMs: 0.06,
  /** The time for all other reads of one turn of the event loop. */
  turnMs: 4,
  /** A write needs several turns. So beside writes, this is the limit of one read, and under overload that of a turn. */
  besideWritesMs: 0.4,
  /** The node counts as writing for this long after each log entry, which also helps the next write on its arrival. */
  writingMs: 200,
  /** The node is overloaded with reads if each reader thread has this many. */
  overloadRequests: 8,
  /** After a refusal, read-only transactions begin on a reader for this long. Most would only move there anyway. */
  afterRefusalMs: 5,
} as const;

/** Maximum number of SQL texts whose time is remembered. */
const STATEMENTS_MAX = 1_024;
/** Each refusal lowers a statement's time by this factor, so that it is measured again in the end. */
const DECAY = 0.995;

/** What else a node has to do. */
export interface NodeLoad {
  /** Returns the end of its log. */
  lastIndex(): number;
  /** Returns the number of requests at its least busy reader thread. */
  readerRequests(): number;
}

/** Decides which reads the consensus thread has time for. The reader threads get the others. */
export class ConsensusBudget {
  readonly #clock: Pick<Clock, 'now' | 'after'>;
  readonly #load: NodeLoad;
  /** How long each SQL text is expected to take. */
  readonly #expected = new BoundedCache<string, { ms: number }>(STATEMENTS_MAX);
  #spentMs = 0;
  #refusedAt = Number.NEGATIVE_INFINITY;
  #seenIndex = 0;
  #writesUntil = Number.NEGATIVE_INFINITY;

  constructor(clock: Pick<Clock, 'now' | 'after'>, load: NodeLoad) {
    this.#clock = clock;
    this.#load = load;
  }

  /** While writes wait beside an overload, a transaction would soon move to a reader, which costs more than beginning there. */
  get admitsTransaction(): boolean {
    const now = this.#clock.now();
    if (now - this.#refusedAt < CONSENSUS_LIMITS.afterRefusalMs) return false;
    return !(this.#isWriting(now) && this.#isOverloaded());
  }

  /** Calls `read` and returns its result, or returns `'refused'` if this turn has no time left for it. */
  run<T>(sql: string, isInTransaction: boolean, read: () => T): T | 'refused' {
    const beganAt = this.#clock.now();
    const known = this.#expected.get(sql);
    const { quickReadMs, readMs, turnMs } = CONSENSUS_LIMITS;
    const isQuick = !isInTransaction && known !== undefined && known.ms <= quickReadMs;
    // A statement that is quick with most parameters may be slow with others, so even these have a limit.
    const isAdmitted = isQuick
      ? this.#spentMs <= 2 * turnMs
      : this.#hasTimeFor(known?.ms ?? 0, beganAt);
    if (!isAdmitted) {
      if (known !== undefined) known.ms *= DECAY;
      this.#refusedAt = beganAt;
      return 'refused';
    }
    const result = read();
    const ms = this.#clock.now() - beganAt;
    // One slow run says little, since the thread may have lost its CPU. The first run also compiles the statement.
    const believedMs = Math.min(ms, 2 * Math.max(known?.ms ?? 0, quickReadMs / 4));
    if (known === undefined) this.#expected.set(sql, { ms: believedMs });
    else known.ms = believedMs;
    // The read's own stopwatch ends it after `readMs` of work, so any time beyond that was a pause.
    if (!isQuick || ms > quickReadMs) this.#spend(Math.min(ms, readMs));
    return result;
  }

  #hasTimeFor(ms: number, now: number): boolean {
    const { turnMs, besideWritesMs } = CONSENSUS_LIMITS;
    const isTight = this.#isWriting(now) && (ms > besideWritesMs || this.#isOverloaded());
    return this.#spentMs + ms <= (isTight ? besideWritesMs : turnMs);
  }

  #isWriting(now: number): boolean {
    const index = this.#load.lastIndex();
    if (index !== this.#seenIndex) this.#writesUntil = now + CONSENSUS_LIMITS.writingMs;
    this.#seenIndex = index;
    return now < this.#writesUntil;
  }

  #isOverloaded(): boolean {
    return this.#load.readerRequests() >= CONSENSUS_LIMITS.overloadRequests;
  }

  #spend(ms: number): void {
    if (this.#spentMs === 0 && ms > 0) this.#clock.after(0, this.#renew);
    this.#spentMs += ms;
  }

  readonly #renew = (): void => {
    this.#spentMs = 0;
  };
}
