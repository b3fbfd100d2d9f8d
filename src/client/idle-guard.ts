import { LIMITS, QuorateError } from '../common/base/index.ts';
import type { Call } from './call.ts';
import { asQuorateError, notExecuted } from './call-errors.ts';
import type { RunRequest } from './links/link.ts';
import { needsWriteLock } from './links/statement-effects.ts';

/** Share of the idle limit after which writes are paused. It is small, since the leader's limit may be below the default. */
const PAUSE_SHARE = 0.2;
/** Share of the idle limit after which a write fails if it cannot be paused. */
const FAIL_SHARE = 0.8;
/** Longest pause in ms, unless `idleMs` is longer. In all, a write then waits as long as the leader's queue would let it. */
const PAUSE_MS = 9_000;
/** After a pause has run out, a callback that is still running may retry its write. So new writes fail for this many ms. */
const RETRY_MS = 1_000;

const SUSPICION =
  'a write was waiting for an idle transaction of the same client, whose callback may be awaiting that write: inside the callback, write through the transaction (tx instead of db), and do no slow work';

export interface GuardedTransaction {
  /** An `idleMs` of 0 means the leader's limit. */
  readonly settings: { readonly mode: string; readonly idleMs: number };
  /** Clock.now() in ms at the end of the callback's last request; Infinity while one is running. */
  readonly idleSince: number;
  /** Whether the leader would roll the transaction back for being idle, and run the waiting writes. */
  readonly mayIdleOut: boolean;
  /** Rolls back, and fails the transaction's later calls with `reason`. */
  callEnded(reason: QuorateError): void;
}

export interface GuardedWrite {
  readonly run: RunRequest;
  readonly call: Call;
  /** False if later requests on the write's SQLite connection could overtake it, or if it can be half done. */
  readonly mayPause: boolean;
  resume?: () => void;
}

/**
 * Keeps the writes that were made during a transaction's callback from committing merely because that transaction is
 * rolled back as idle. They are cancelled at the leader in time, and paused in the client. If the callback then goes on,
 * it was not awaiting them, and they are sent again. If it does not, they fail with the transaction.
 */
export class IdleGuard {
  readonly #transaction: GuardedTransaction;
  readonly #writes = new Set<GuardedWrite>();
  /** Clock.now() in ms at which the pause began; undefined = there is none. */
  #pausedAt: number | undefined;
  #failsUntil = Number.NEGATIVE_INFINITY;

  constructor(transaction: GuardedTransaction) {
    this.#transaction = transaction;
  }

  /** Sends a write, and sends it again after each pause that one of the `guards` makes. */
  static async send<T>(
    guards: readonly IdleGuard[],
    write: GuardedWrite,
    send: () => Promise<T>,
  ): Promise<T> {
    const { call } = write;
    for (const guard of guards) guard.#add(write);
    try {
      for (;;) {
        while (guards.some((guard) => guard.#pauses(write))) await untilResumed(write);
        try {
          return await send();
        } catch (error) {
          if (!call.isSuspended || !wasWithdrawn(error)) throw error;
        } finally {
          call.resume();
        }
      }
    } finally {
      for (const guard of guards) guard.#writes.delete(write);
    }
  }

  #add(write: GuardedWrite): void {
    const now = write.call.clock.now();
    if (now < this.#failsUntil) fail([write]);
    // The leader may have released the lock already. But only sending a write shows whether a deferred transaction has it.
    if (this.#transaction.settings.mode === 'write') this.#pauseIfIdle(now);
    this.#writes.add(write);
  }

  #pauses({ mayPause, run }: GuardedWrite): boolean {
    return this.#pausedAt !== undefined && mayPause && needsWriteLock(run);
  }

  get #limitMs(): number {
    return this.#transaction.settings.idleMs || LIMITS.transactionIdleMs;
  }

  #isIdleFor(share: number, now: number): boolean {
    const transaction = this.#transaction;
    return now - transaction.idleSince >= share * this.#limitMs && transaction.mayIdleOut;
  }

  #pauseIfIdle(now: number): void {
    if (this.#pausedAt !== undefined && this.#transaction.idleSince > this.#pausedAt) this.resume();
    else if (this.#pausedAt === undefined && this.#isIdleFor(PAUSE_SHARE, now)) {
      this.#pausedAt = now;
      for (const write of this.#writes) if (this.#pauses(write)) write.call.suspend(suspicion());
    }
  }

  /** Must be called regularly while writes are waiting. */
  check(now: number): void {
    if (this.#writes.size === 0) return;
    this.#pauseIfIdle(now);
    if (this.#pausedAt === undefined) return;
    if (now - this.#pausedAt >= Math.max(PAUSE_MS, this.#limitMs)) {
      this.#failsUntil = now + RETRY_MS;
      this.giveUp();
    } else if (this.#isIdleFor(FAIL_SHARE, now)) {
      fail([...this.#writes].filter(({ mayPause }) => !mayPause));
    }
  }

  /** Ends a pause. Unless the callback has gone on meanwhile, the writes and the transaction fail. */
  giveUp(): void {
    if (this.#pausedAt === undefined) return;
    if (this.#transaction.idleSince <= this.#pausedAt) {
      fail(this.#writes);
      this.#transaction.callEnded(suspicion());
    }
    this.resume();
  }

  /** Ends a pause, and lets the writes go on in the order in which they were made. */
  resume(): void {
    if (this.#pausedAt === undefined) return;
    this.#pausedAt = undefined;
    for (const write of this.#writes) write.resume?.();
  }
}

async function untilResumed(write: GuardedWrite): Promise<void> {
  const { call } = write;
  const since = call.clock.now();
  const resumed = new Promise<void>((resolve) => {
    write.resume = resolve;
  });
  try {
    await call.waitFor(resumed, () => SUSPICION);
  } catch (error) {
    // A second guard may suspend a write that is paused already.
    if (!call.isSuspended) throw notExecuted(asQuorateError(error), true);
    call.resume();
  } finally {
    call.waitedMs += call.clock.now() - since;
  }
}

function fail(writes: Iterable<GuardedWrite>): void {
  for (const { run, call } of writes) if (needsWriteLock(run)) call.end(suspicion());
}

/** Whether a suspended write is known to have had no effect. */
function wasWithdrawn(error: unknown): boolean {
  const { code, outcome } = asQuorateError(error);
  return code === 'TX_DEADLOCK' && outcome === 'rolled-back';
}

function suspicion(): QuorateError {
  return new QuorateError('TX_DEADLOCK', SUSPICION, { outcome: 'rolled-back' });
}
