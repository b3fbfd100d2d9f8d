import { QuorateError } from '../../common/base/index.ts';
import type { Call } from '../call.ts';
import { hasCode } from '../errors.ts';
import type { CallQueue } from './call-queue.ts';

interface UntakenCall {
  readonly name: () => string;
  readonly place: CallQueue;
  failure: { readonly error: unknown } | undefined;
}

/**
 * A promise that records whether it has a listener. `await`, Promise.all and similar functions call `then` of a
 * subclass, but not that of Promise itself.
 */
class NotingPromise<T> extends Promise<T> {
  taken: (() => void) | undefined;

  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  // biome-ignore lint/suspicious/noThenProperty: it is a promise, and this is where it hears of listeners
  override then<A = T, B = never>(
    fulfilled?: ((value: T) => A | PromiseLike<A>) | null,
    rejected?: ((reason: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.taken?.();
    return super.then(fulfilled, rejected);
  }
}

/**
 * Calls of a transaction that the program has not awaited. If one of them fails, the program does not know what it
 * commits.
 */
export class UntakenCalls {
  readonly #calls = new Set<UntakenCall>();

  get size(): number {
    return this.#calls.size;
  }

  /** Records a call that was made in the queue `place`. Returns the promise that the program gets for `result`. */
  note<T>(name: () => string, place: CallQueue, result: Promise<T>): Promise<T> {
    const call: UntakenCall = { name, place, failure: undefined };
    const taken = (): void => {
      this.#calls.delete(call);
    };
    this.#calls.add(call);
    const promise = new NotingPromise<T>((resolve, reject) => {
      const failed = (error: unknown): void => {
        call.failure = { error };
        reject(error);
      };
      // The stack of an error reaches the caller only if `resolve` itself is the only listener of the result.
      void result.then(resolve, failed).then(() => {
        if (call.failure === undefined) taken();
      });
    });
    promise.taken = taken;
    return promise;
  }

  /**
   * Throws TX_UNFINISHED if a call has failed unnoticed, unless its savepoint was undone or the program cancelled the
   * call itself.
   */
  async check(end: string, call: Call): Promise<void> {
    // A call made just now may fail in this turn, before anything is sent. If the time is over, the commit itself
    // reports that.
    await call.sleep(0).catch(() => undefined);
    for (const { name, place, failure } of this.#calls) {
      if (failure === undefined || place.undoneBy !== '') continue;
      const { error } = failure;
      if (hasCode(error, 'ABORTED')) continue;
      const text = `${end} was refused, because ${name()} had failed and was not awaited: ${String(error)}. The transaction was rolled back: await every call`;
      throw new QuorateError('TX_UNFINISHED', text, { outcome: 'rolled-back' });
    }
  }
}
