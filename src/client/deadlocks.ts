import { AsyncLocalStorage } from 'node:async_hooks';
import { type Clock, LIMITS, QuorateError, withResolvers } from '../common/base/index.ts';
import type { Call } from './call.ts';
import type { RunRequest } from './links/link.ts';
import { needsWriteLock } from './links/statement-effects.ts';

const MISTAKE =
  "a transaction's callback made a write outside the transaction, and the transaction went idle while that write waited for it to end: inside the callback, write through tx instead of db";
const WAITS_FOR_CALLBACK =
  "a transaction's callback made a write outside the transaction, which waits until the transaction has ended: inside a transaction, call tx.execute instead of db.execute";

/** A transaction, as far as it blocks other writes. */
export interface LockHolder {
  readonly database: string;
  readonly settings: { readonly owner: object };
  /** True from its request for the write lock until the application has ended it, or has been told of its end. */
  readonly blocksWrites: boolean;
  /** Clock.now() in ms when the application last waited for one of its statements. */
  readonly activeAt: number;
  /** How long it may be idle while a write waits. */
  readonly idleMs: number;
  /** Rolls it back. */
  callEnded(reason: QuorateError): void;
}

interface Callback {
  readonly deadlocks: Deadlocks;
  readonly transaction: LockHolder;
  readonly clock: Clock;
  /** Clock.now() in ms from which its context, which timers and pools may keep for ever, no longer counts. */
  expiresAt: number;
  /** Number of unanswered writes that it sent before its deferred transaction asked for the write lock. */
  earlyWrites: number;
  deadlock: QuorateError | undefined;
}

interface Request {
  readonly call: Call;
  /** The dedicated connection or transaction on which no other request may overtake this one. */
  readonly lane: object | undefined;
  /** If it needs the write lock: the callbacks of other transactions on its database that have made it, outermost first. */
  readonly callbacks: readonly Callback[];
  /** If it asks for the write lock of a deferred transaction: the callback of that transaction. */
  readonly own: Callback | undefined;
}

/** The callbacks in which the running code was started. */
const enclosing = new AsyncLocalStorage<readonly Callback[]>();

const internalCallbacks = new WeakSet<object>();

/**
 * Marks a transaction's callback as Quorate's own, so that it runs without a context. Before Node 24, the first context
 * slows down every promise of the process.
 */
export function internalCallback<T extends object>(run: T): T {
  internalCallbacks.add(run);
  return run;
}

export function isInternalCallback(run: object): boolean {
  return internalCallbacks.has(run);
}

/**
 * Holds back a write that a transaction's callback makes outside that transaction, until the transaction has ended, and
 * fails both if the transaction goes idle meanwhile. The leader would roll back the idle transaction, and then commit the
 * write without it.
 */
export class Deadlocks {
  /** The requests that are held back, oldest first, each with the function that releases it. */
  readonly #held = new Map<Request, () => void>();

  /** Runs the callback of a transaction. Throws TX_DEADLOCK even if the callback has caught that error of its write. */
  async runCallback<T>(
    transaction: LockHolder,
    clock: Clock,
    run: () => T | PromiseLike<T>,
  ): Promise<T> {
    const callback: Callback = {
      deadlocks: this,
      transaction,
      clock,
      expiresAt: Number.POSITIVE_INFINITY,
      earlyWrites: 0,
      deadlock: undefined,
    };
    const outer = enclosing.getStore()?.filter(isLive) ?? [];
    try {
      // A query builder that the callback returns starts only when it is awaited, so that must happen in the context.
      const result = await enclosing.run([...outer, callback], async () => await run());
      if (callback.deadlock !== undefined) throw callback.deadlock;
      return result;
    } finally {
      // The other branches of a failed `Promise.all` go on. Their writes fail for as long as a transaction can last.
      const lingersMs = callback.deadlock === undefined ? 0 : LIMITS.transactionTotalMs;
      callback.expiresAt = clock.now() + lingersMs;
      this.release();
    }
  }

  /** Calls `send` as soon as the request may be sent, or rejects with TX_DEADLOCK. */
  send<T>(
    run: RunRequest,
    call: Call,
    lane: object | undefined,
    send: () => Promise<T>,
  ): Promise<T> {
    const context = enclosing.getStore();
    if (context === undefined && this.#held.size === 0) return send();
    const here = (context ?? []).filter(
      (each) => each.deadlocks === this && each.transaction.database === run.database,
    );
    const writers = here.length > 0 && run.write && needsWriteLock(run) ? here : [];
    const request: Request = {
      call,
      lane,
      callbacks: writers.filter(({ transaction }) => transaction !== lane),
      own: writers.find(({ transaction }) => transaction === lane),
    };
    const isBehind =
      lane !== undefined && [...this.#held.keys()].some((each) => each.lane === lane);
    return mustWait(request, isBehind) ? this.#hold(request, send) : this.#start(request, send);
  }

  /** Starts the requests that need not wait any longer. It does so at once, so that no new request can overtake them. */
  release(): void {
    if (this.#held.size === 0) return;
    const blockedLanes = new Set<object | undefined>();
    for (const [request, start] of this.#held) {
      const { lane } = request;
      if (mustWait(request, lane !== undefined && blockedLanes.has(lane))) blockedLanes.add(lane);
      else start();
    }
  }

  async #hold<T>(request: Request, send: () => Promise<T>): Promise<T> {
    const { call } = request;
    const { clock, describeBlocker } = call;
    const released = withResolvers<void>();
    const started = withResolvers<Promise<T>>();
    call.describeBlocker = () => WAITS_FOR_CALLBACK;
    this.#held.set(request, () => {
      this.#held.delete(request);
      call.describeBlocker = describeBlocker;
      released.resolve();
      started.resolve(this.#start(request, send));
    });
    const heldAt = clock.now();
    while (this.#held.has(request)) {
      const waitMs = failIfIdle(holderOf(request), heldAt);
      if (waitMs > 0) await call.sleep(waitMs, released.promise).catch(() => undefined);
      if (this.#held.has(request) && !mustWait(request, false)) this.release();
    }
    return await started.promise;
  }

  async #start<T>(request: Request, send: () => Promise<T>): Promise<T> {
    const deadlock = deadlockOf(request);
    if (deadlock !== undefined) throw deadlock;
    // On the transaction's own dedicated connection, a write waits for the transaction's end in any case.
    const earlyIn = request.callbacks.filter(
      ({ transaction }) => transaction.settings.owner !== request.lane,
    );
    for (const callback of earlyIn) callback.earlyWrites++;
    try {
      return await send();
    } finally {
      for (const callback of earlyIn) callback.earlyWrites--;
      if (earlyIn.some(isLive)) this.release();
    }
  }
}

function isLive({ clock, expiresAt }: Callback): boolean {
  return clock.now() < expiresAt;
}

function holderOf({ callbacks }: Request): Callback | undefined {
  return callbacks.find((each) => isLive(each) && each.transaction.blocksWrites);
}

function deadlockOf({ callbacks }: Request): QuorateError | undefined {
  return callbacks.find((each) => isLive(each) && each.deadlock !== undefined)?.deadlock;
}

/** `isBehind` says whether an earlier request of the same lane is held back. */
function mustWait(request: Request, isBehind: boolean): boolean {
  if (request.call.ended !== undefined || deadlockOf(request) !== undefined) return false;
  // If a transaction overtook an early write of its callback, that write would wait for it at the leader.
  return isBehind || holderOf(request) !== undefined || (request.own?.earlyWrites ?? 0) > 0;
}

/** Rolls back a transaction that has been idle for too long since `heldAt`. Returns the ms until the next check. */
function failIfIdle(holder: Callback | undefined, heldAt: number): number {
  if (holder === undefined) return LIMITS.transactionIdleMs;
  const { transaction, clock } = holder;
  const leftMs = Math.max(heldAt, transaction.activeAt) + transaction.idleMs - clock.now();
  // A timer cannot wait for as long as the largest `idleMs`.
  if (leftMs > 0) return Math.min(leftMs, LIMITS.transactionIdleMs);
  holder.deadlock = new QuorateError('TX_DEADLOCK', MISTAKE, { outcome: 'rolled-back' });
  transaction.callEnded(holder.deadlock);
  return 0;
}
