import { type Clock, QuorateError } from '../common/base/index.ts';
import type { Call } from './call.ts';
import type { RunRequest } from './links/link.ts';
import { needsWriteLock } from './links/statement-effects.ts';

/** Time between two checks, in ms. */
const CHECK_MS = 25;
/** Only the writes behind a callback that has run during this many checks are examined. */
const SLOW_CHECKS = 2;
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
  readonly holdsWriteLock: boolean;
}

interface RunningCallback {
  readonly transaction: LockHolder;
  /** The function that awaits the callback. Its name identifies the callback in a stack trace. */
  readonly frame: () => Promise<unknown>;
  /** Number of checks during which the callback was running. */
  checks: number;
  deadlock: QuorateError | undefined;
}

interface WaitingWrite {
  /** The callbacks whose transaction had the write lock when the write was made. */
  readonly holders: readonly RunningCallback[];
  wake?: (check: typeof CHECK) => void;
}

/** Number of frames that have got a name. It is shared by all clients, since their callbacks can await each other. */
let namedFrames = 0;

/**
 * Fails a write that waits for the write lock while the callback of the lock's holder awaits that write. The leader would
 * resolve this deadlock by rolling back the idle transaction, and the write would then commit without it.
 *
 * V8's async stack trace says which functions await a write. It is taken only after a wait, so other calls pay nothing
 * for it. AsyncLocalStorage would slow down every promise of the process before Node 24, and cannot tell whether a write
 * is awaited. The trace ends at a promise that has several listeners or is resolved by hand, and then nothing is found.
 */
export class Deadlocks {
  readonly #callbacks = new Set<RunningCallback>();
  readonly #writes = new Set<WaitingWrite>();
  #isCheckPlanned = false;

  /** Runs the callback of a transaction. Throws TX_DEADLOCK even if the callback has caught that error of its write. */
  runCallback<T>(transaction: LockHolder, run: () => T | PromiseLike<T>): Promise<T> {
    const frame = async (): Promise<T> => {
      this.#callbacks.add(callback);
      try {
        const result = await run();
        if (callback.deadlock !== undefined) throw callback.deadlock;
        return result;
      } finally {
        this.#callbacks.delete(callback);
      }
    };
    const callback: RunningCallback = { transaction, frame, checks: 0, deadlock: undefined };
    return frame();
  }

  /** Returns the `result` of a request that has just been made, and meanwhile ends `call` if it is in a deadlock. */
  watch<T>(run: RunRequest, call: Call, result: Promise<T>): Promise<T> {
    if (this.#callbacks.size === 0 || !run.write) return result;
    // A transaction that gets the lock later may await this write, which can be ahead of it in the leader's queue.
    const holders = [...this.#callbacks].filter(
      ({ transaction }) => transaction.holdsWriteLock && transaction.database === run.database,
    );
    return holders.length === 0 ? result : this.#watch({ holders }, run, call, result);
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
        const names = awaitingFunctions();
        const callback = write.holders.find(
          (each) => isBlocking(each) && names.includes(each.frame.name),
        );
        if (callback === undefined) continue;
        if (needsWriteLock(run)) {
          callback.deadlock = new QuorateError('TX_DEADLOCK', MISTAKE, { outcome: 'rolled-back' });
          call.end(callback.deadlock);
        }
        return await result;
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
    if (this.#writes.size === 0 || this.#callbacks.size === 0) return;
    for (const callback of this.#callbacks) {
      if (++callback.checks !== SLOW_CHECKS) continue;
      const value = `quorateTransaction${++namedFrames}`;
      Object.defineProperty(callback.frame, 'name', { value });
    }
    const blocked = [...this.#writes].filter(({ holders }) => holders.some(isBlocking));
    for (const write of blocked) write.wake?.(CHECK);
    this.#planCheck(clock, CHECK_MS + Math.floor(blocked.length * MS_PER_WRITE));
  }
}

function isBlocking({ checks, transaction }: RunningCallback): boolean {
  return checks >= SLOW_CHECKS && transaction.holdsWriteLock;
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
