import { type Clock, QuorateError } from '../common/base/index.ts';
import type { Call } from './call.ts';
import type { RunRequest } from './links/link.ts';
import { needsWriteLock } from './links/statement-effects.ts';

/** Time between two checks, in ms. */
const CHECK_MS = 25;
/** Only the writes behind a callback that has run for this many ms are examined. */
const SLOW_MS = 50;
/** With an `idleMs` below this, a callback counts as slow from its start, since a check could come too late. */
const SHORT_IDLE_MS = 1_000;
/** Each examined write delays the next check by this many ms, so that a long queue takes only a small share of the CPU. */
const MS_PER_WRITE = 0.2;
/** Number of awaiting functions that are searched for a callback. */
const FRAMES_MAX = 500;
const CHECK = Symbol('check');

const MISTAKE =
  "a transaction's callback awaited a write outside the transaction, which cannot run until that transaction has ended: inside the callback, write through tx instead of db";

/** A transaction, as far as it blocks other writes. */
export interface LockHolder {
  readonly database: string;
  readonly settings: { readonly mode: string; readonly idleMs: number };
  readonly hasRequestedLock: boolean;
  /** As far as the client knows: the leader does not announce a rollback. */
  readonly holdsWriteLock: boolean;
}

interface RunningCallback {
  readonly transaction: LockHolder;
  /** The function that awaits the callback. Its name identifies the callback in a stack trace. */
  readonly frame: () => Promise<unknown>;
  /** Clock.now() in ms from which the callback counts as slow. */
  readonly slowAt: number;
  isNamed: boolean;
  deadlock: QuorateError | undefined;
}

interface WaitingWrite {
  /** The callbacks whose transaction had requested the write lock when the write was made. */
  readonly holders: readonly RunningCallback[];
  wake?: (check: typeof CHECK) => void;
}

/** Number of frames that have got a name. It is shared by all clients, since their callbacks can await each other. */
let namedFrames = 0;

/**
 * Fails a write that waits for the write lock while the callback of the lock's holder awaits that write. The leader would
 * resolve this deadlock by rolling back the idle transaction, and the write would then commit without it.
 *
 * V8's async stack trace says which functions await a write. It is taken only behind a slow callback, so other calls
 * pay nothing for it. AsyncLocalStorage would slow down every promise of the process before Node 24, and cannot tell
 * whether a write is awaited. The trace ends at a promise that has several listeners or is resolved by hand, and then
 * nothing is found.
 */
export class Deadlocks {
  readonly #callbacks = new Set<RunningCallback>();
  readonly #writes = new Set<WaitingWrite>();
  /** For each database, the functions that wake its unsent writes, oldest first. */
  readonly #unsent = new Map<string, (() => void)[]>();
  #isCheckPlanned = false;

  /** Runs the callback of a transaction. Throws TX_DEADLOCK even if the callback has caught that error of its write. */
  runCallback<T>(transaction: LockHolder, clock: Clock, run: () => T | PromiseLike<T>): Promise<T> {
    const frame = async (): Promise<T> => {
      this.#callbacks.add(callback);
      try {
        const result = await run();
        if (callback.deadlock !== undefined) throw callback.deadlock;
        return result;
      } finally {
        this.#callbacks.delete(callback);
        this.#wakeUnsent(transaction.database);
      }
    };
    const { idleMs } = transaction.settings;
    const slowAt = clock.now() + (idleMs > 0 && idleMs < SHORT_IDLE_MS ? 0 : SLOW_MS);
    const callback: RunningCallback = {
      transaction,
      frame,
      slowAt,
      isNamed: false,
      deadlock: undefined,
    };
    return frame();
  }

  /**
   * Calls `send`, but holds back a slow callback's write until the next check, and rejects if the callback then awaits it.
   * The leader may have rolled back that transaction already, and would commit the write before it could be cancelled.
   */
  sendInOrder<T>(run: RunRequest, call: Call, send: () => Promise<T>): Promise<T> {
    if (this.#callbacks.size === 0 && this.#unsent.size === 0) return send();
    // A deferred transaction that has written only temporary tables has no lock, which only sending the write can show.
    const slow = blocking(this.#holders(run), call.clock).filter(
      ({ transaction }) => transaction.settings.mode === 'write',
    );
    // Later requests wait too, to stay in order.
    const waits = this.#unsent.has(run.database) || (run.write && callerAmong(slow) !== undefined);
    return waits ? this.#holdBack(slow, run, call, send) : send();
  }

  async #holdBack<T>(
    slow: readonly RunningCallback[],
    run: RunRequest,
    call: Call,
    send: () => Promise<T>,
  ): Promise<T> {
    const unsent = this.#unsent.get(run.database) ?? [];
    this.#unsent.set(run.database, unsent);
    this.#planCheck(call.clock, CHECK_MS);
    await new Promise<void>((wake) => unsent.push(wake));
    // A request leaves the queue only as it is sent, so the next one may have joined after the others were woken.
    unsent.shift();
    if (unsent.length > 0) unsent[0]();
    else this.#unsent.delete(run.database);
    const callback = callerAmong(slow);
    if (callback !== undefined && run.write && needsWriteLock(run)) {
      callback.deadlock = deadlockError();
      call.end(callback.deadlock);
    }
    call.check();
    return await send();
  }

  #wakeUnsent(database: string): void {
    for (const wake of this.#unsent.get(database) ?? []) wake();
  }

  /**
   * Returns the `result` of a request that has just been made, and meanwhile ends `call` if it is in a deadlock. `own` is
   * the transaction to which the request belongs, if any.
   */
  watch<T>(run: RunRequest, call: Call, result: Promise<T>, own?: LockHolder): Promise<T> {
    if (this.#callbacks.size === 0 || !run.write) return result;
    const holders = this.#holders(run, own);
    return holders.length === 0 ? result : this.#watch({ holders }, run, call, result);
  }

  /** A transaction that requests the lock later may await the write, which is ahead of it in the leader's queue. */
  #holders({ database }: RunRequest, own?: LockHolder): RunningCallback[] {
    return [...this.#callbacks].filter(
      ({ transaction }) =>
        transaction.hasRequestedLock && transaction.database === database && transaction !== own,
    );
  }

  async #watch<T>(
    write: WaitingWrite,
    run: RunRequest,
    call: Call,
    result: Promise<T>,
  ): Promise<T> {
    this.#writes.add(write);
    this.#planCheck(call.clock, CHECK_MS);
    try {
      for (;;) {
        const settled = await new Promise<T | typeof CHECK>((resolve, reject) => {
          write.wake = resolve;
          result.then(resolve, reject);
        });
        if (settled !== CHECK) return settled;
        // The trace must be taken here, since the application awaits this function and not the timer.
        const callback = callerAmong(blocking(write.holders, call.clock));
        if (callback === undefined) continue;
        if (!needsWriteLock(run)) return await result;
        const deadlock = deadlockError();
        call.end(deadlock);
        // A write that succeeds all the same had got the lock first, and must not fail the transaction.
        return await result.catch((error: unknown) => {
          callback.deadlock = deadlock;
          throw error;
        });
      }
    } finally {
      this.#writes.delete(write);
    }
  }

  #planCheck(clock: Clock, delayMs: number): void {
    if (this.#isCheckPlanned) return;
    this.#isCheckPlanned = true;
    clock.after(delayMs, () => this.#check(clock));
  }

  /** Examines all writes together, so that none of a `Promise.all` is still queued when the transaction rolls back. */
  #check(clock: Clock): void {
    this.#isCheckPlanned = false;
    for (const database of this.#unsent.keys()) this.#wakeUnsent(database);
    if (this.#writes.size === 0 || this.#callbacks.size === 0) return;
    const blocked = [...this.#writes].filter(({ holders }) => blocking(holders, clock).length > 0);
    for (const write of blocked) write.wake?.(CHECK);
    this.#planCheck(clock, CHECK_MS + Math.floor(blocked.length * MS_PER_WRITE));
  }
}

function deadlockError(): QuorateError {
  return new QuorateError('TX_DEADLOCK', MISTAKE, { outcome: 'rolled-back' });
}

/** Returns the slow callbacks whose transaction has the write lock. */
function blocking(callbacks: readonly RunningCallback[], clock: Clock): RunningCallback[] {
  const now = clock.now();
  return callbacks.filter(({ slowAt, transaction }) => now >= slowAt && transaction.holdsWriteLock);
}

/** Returns the callback that has called the running function, or awaits it. */
function callerAmong(callbacks: readonly RunningCallback[]): RunningCallback | undefined {
  if (callbacks.length === 0) return undefined;
  for (const callback of callbacks.filter(({ isNamed }) => !isNamed)) {
    Object.defineProperty(callback.frame, 'name', { value: `quorateTransaction${++namedFrames}` });
    callback.isNamed = true;
  }
  const names = awaitingFunctions();
  return callbacks.find(({ frame }) => names.includes(frame.name));
}

/** Returns the names of the functions that await the running one (https://v8.dev/docs/stack-trace-api). */
function awaitingFunctions(): readonly unknown[] {
  const { prepareStackTrace, stackTraceLimit } = Error;
  const namesOf = (_: Error, sites: NodeJS.CallSite[]): unknown =>
    sites.map((site) => site.getFunctionName());
  // Unlike an assignment, Reflect.set does not throw if the application has frozen Error.
  Reflect.set(Error, 'prepareStackTrace', namesOf);
  Reflect.set(Error, 'stackTraceLimit', FRAMES_MAX);
  try {
    const names: unknown = new Error().stack;
    return Array.isArray(names) ? names : [];
  } finally {
    Reflect.set(Error, 'prepareStackTrace', prepareStackTrace);
    Reflect.set(Error, 'stackTraceLimit', stackTraceLimit);
  }
}
