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

  /** Tracks a call made in the queue `place`. Returns a promise like `result` that records whether it is awaited. */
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
      // V8's async stack traces reach the caller only if `resolve` is passed directly, as the sole listener.
      void result.then(resolve, failed).then(() => {
        if (call.failure === undefined) taken();
      });
    });
    promise.taken = taken;
    return promise;
  }

  /**
   * Throws TX_UNFINISHED if a call has failed and the program has not awaited it. Calls that the program aborted, and
   * calls in a savepoint that was rolled back, are exempt.
   */
  async check(end: string, call: Call): Promise<void> {
    // Yield once, so that a call made just before the commit has time to fail if it cannot even be sent. If the
    // commit's deadline passes during this pause, ignore that here: the commit reports its own timeout.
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
