import { AsyncLocalStorage } from 'node:async_hooks';
import { QuorateError, withResolvers } from '../../common/base/index.ts';
import type { Call } from '../call.ts';
import { asQuorateError } from '../errors.ts';

/** Queue of the savepoint whose function is running; undefined outside. */
const innermost = new AsyncLocalStorage<CallQueue>();

interface Turn {
  readonly name: () => string;
  /** True if nothing else may run at the same time. */
  readonly alone: boolean;
  begin: () => void;
}

/**
 * Orders the calls that a program makes on one connection. Several tasks of the program may share the connection
 * without knowing of each other. Most calls are sent at once, and the server runs them one after another. A savepoint
 * has the connection for itself, since it might undo the work of others. Once the end of the connection's work has
 * begun, later calls are refused.
 *
 * Each savepoint has its own queue for the calls of its function. They are recognised by the place where they are made,
 * so they may also use the handle of the transaction.
 */
export class CallQueue {
  readonly #outer: CallQueue | undefined;
  readonly #running = new Set<Turn>();
  readonly #waiting: Turn[] = [];
  /** Name of the call that ended the queue; later calls are refused. */
  #closedBy = '';
  /** Name of the call that rolls back the work. Once set, the queue refuses waiting calls as well as later ones. */
  #abandonedBy = '';
  /** True for a savepoint that is kept. Further calls from its function belong to the surrounding queue. */
  #released = false;
  /** Evidence that the program did not wait for its own calls before it ended the queue. */
  #flaw = '';
  #settled: (() => void) | undefined;

  constructor(outer?: CallQueue) {
    this.#outer = outer;
  }

  /** True if nothing runs or waits. */
  get idle(): boolean {
    return this.#running.size === 0 && this.#waiting.length === 0;
  }

  get closed(): boolean {
    return this.#closedBy !== '' || this.#abandonedBy !== '';
  }

  /** Queue for a call that is made now: that of the savepoint whose function makes it, or this one. */
  get here(): CallQueue {
    let queue = this.#origin;
    // A worker or a timer may outlive the savepoint in which it was started.
    while (queue !== this && queue.#released) queue = queue.#outer ?? this;
    return queue;
  }

  /**
   * The savepoint within this queue whose function, or a task started by it, makes a call now. If there is none, this
   * queue.
   */
  get #origin(): CallQueue {
    const place = innermost.getStore();
    for (let queue = place; queue !== undefined; queue = queue.#outer) {
      if (queue === this) return place ?? this;
    }
    return this;
  }

  /** True if the call comes from the function of an open savepoint, which may wait for the call. */
  get isEnclosed(): boolean {
    for (let queue: CallQueue = this.here; queue.#outer !== undefined; queue = queue.#outer) {
      if (!queue.closed) return true;
    }
    return false;
  }

  /** Runs the function of a savepoint, so that its calls belong to this queue. */
  enclose<T>(run: () => T): T {
    return innermost.run(this, run);
  }

  /**
   * Runs a call now if possible, or in its turn. If `call` ends during the wait, nothing was done. Throws TX_CLOSED
   * after the end of the queue.
   */
  async run<T>(name: () => string, alone: boolean, call: Call, work: () => Promise<T>): Promise<T> {
    this.check(name);
    const turn: Turn = { name, alone, begin: () => undefined };
    try {
      if (this.#waiting.length === 0 && this.#mayBegin(turn)) this.#running.add(turn);
      else {
        await this.#wait(turn, call);
        // The call keeps its place while it wakes up. Otherwise a call made in that moment would overtake it.
        this.#waiting.shift();
        this.#running.add(turn);
        this.#wakeFirst();
      }
      return await work();
    } catch (error) {
      // If the program cancelled the call itself, it did not lose anything.
      const isMissed = this.#closedBy !== '' && call.ended?.code !== 'ABORTED';
      if (isMissed) this.blame(`${name()} failed after it: ${String(error)}`);
      throw error;
    } finally {
      this.#leave(turn);
    }
  }

  /**
   * Throws TX_CLOSED if the queue has ended. An end that still waits is then refused, because the program was not
   * finished.
   */
  check(name: () => string): void {
    this.checkKept(name);
    if (this.#closedBy === '') return;
    this.blame(`${name()} came after it`);
    throw closedBefore(this.#closedBy, name());
  }

  /** Throws TX_CLOSED if the work in this queue is being undone. */
  checkKept(name: () => string): void {
    const by = this.undoneBy;
    if (by !== '') throw closedBefore(by, name());
  }

  /** Name of the call that undoes the work in this queue or in a surrounding one; '' = none. */
  get undoneBy(): string {
    return this.#abandonedBy || (this.#outer?.undoneBy ?? '');
  }

  /** Sets the reason for refusing an end that still waits. Only the first reason counts. */
  blame(flaw: string): void {
    if (this.#flaw === '') this.#flaw = flaw;
  }

  #mayBegin({ alone }: Turn): boolean {
    if (alone) return this.#running.size === 0;
    for (const running of this.#running) return !running.alone;
    return true;
  }

  async #wait(turn: Turn, call: Call): Promise<void> {
    const begun = withResolvers<void>();
    turn.begin = begun.resolve;
    this.#waiting.push(turn);
    await this.#within(call, begun.promise);
    this.#origin.checkKept(turn.name);
  }

  /** Waits at most until the call ends. The call's error then names what it waited for. */
  async #within(call: Call, promise: Promise<void>): Promise<void> {
    const obstacle = (): string => {
      const [first] = this.#running;
      return first === undefined ? '' : `it waits for ${first.name()}, which was called before`;
    };
    await call.waitFor(promise, obstacle).catch((error: unknown) => {
      throw asQuorateError(error);
    });
  }

  #leave(turn: Turn): void {
    if (!this.#running.delete(turn)) {
      const at = this.#waiting.indexOf(turn);
      if (at >= 0) this.#waiting.splice(at, 1);
    }
    this.#wakeFirst();
    if (this.idle) this.#settled?.();
  }

  #wakeFirst(): void {
    const first = this.#waiting[0];
    if (first !== undefined && this.#mayBegin(first)) first.begin();
  }

  close(by: string): void {
    this.#closedBy = by;
    this.#flaw = '';
  }

  /** Call this after `close` for a savepoint that is kept. New calls wait for its end, and then run outside it. */
  release(): void {
    this.#released = true;
  }

  /** Refuses waiting calls too, and all calls in inner savepoints, because all of this work is being undone. */
  abandon(by: string): void {
    this.#released = false;
    this.#abandonedBy = by;
  }

  /** Accepts calls again after a failed end. */
  reopen(): void {
    this.#closedBy = '';
    this.#abandonedBy = '';
  }

  /**
   * Call this after `close`. It waits for earlier calls. Throws TX_UNFINISHED if the program lost something because it
   * did not wait: a call has failed, or the task of a call has made further calls.
   */
  async settle(call: Call): Promise<void> {
    if (this.idle) return;
    const settled = withResolvers<void>();
    this.#settled = settled.resolve;
    await this.#within(call, settled.promise);
    // The task of a call that was not awaited may continue now, and make further calls.
    await call.sleep(0);
    if (this.#flaw === '') return;
    const text = `${this.#closedBy} came too early, for ${this.#flaw}; nothing of it is in effect: await every call`;
    throw new QuorateError('TX_UNFINISHED', text, { outcome: 'rolled-back' });
  }
}

function closedBefore(by: string, name: string): QuorateError {
  const text = `${name} was refused, since ${by} came before it: await every call of a transaction`;
  return new QuorateError('TX_CLOSED', text);
}
