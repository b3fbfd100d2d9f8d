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
 * A promise that records whether it is awaited. It must be a subclass: `await`, Promise.all and similar functions call
 * `then` on instances of a subclass, but bypass it on a native Promise.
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
 * Tracks the calls of a transaction that the program has not awaited. If one of them fails, the program would commit
 * without knowing that a statement is missing.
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
      // Pass `resolve` directly, as the only listener of `result`. Otherwise stack traces would not reach the caller.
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
    // Yield once, since a call that was made just now may still fail before it is sent. A timeout is ignored here
    // because the commit itself reports it.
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
