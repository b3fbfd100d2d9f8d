import { checkOption, messageOf, oneWord } from '../../common/base/index.ts';
import type { DatabaseEvents, SchemaEvent } from '../types/index.ts';

type Listeners = { [E in keyof DatabaseEvents]: Set<(event: DatabaseEvents[E]) => void> };

export class DatabaseEmitter {
  readonly #listeners: Listeners = { schema: new Set(), fenced: new Set() };

  on<E extends keyof DatabaseEvents>(
    event: E,
    listener: (event: DatabaseEvents[E]) => void,
  ): () => void {
    checkOption('the event', event, oneWord(...Object.keys(this.#listeners)));
    const set = this.#listeners[event];
    set.add(listener);
    return () => set.delete(listener);
  }

  /** Calls all listeners of an event, and then `last`. Waits for all of them, and rejects if any has failed. */
  async emit(event: SchemaEvent, last: (event: SchemaEvent) => unknown): Promise<void> {
    const calls: (() => unknown)[] = [];
    if (event.kind === 'registered') {
      const { namespace, generation: gen, version } = event;
      for (const call of this.#listeners.schema)
        calls.push(() => call({ namespace, gen, version }));
    } else if (event.kind === 'fenced') {
      const reason = event.error.message;
      for (const call of this.#listeners.fenced) calls.push(() => call({ reason }));
    }
    calls.push(() => last(event));
    const results = await Promise.allSettled(calls.map(async (call) => call()));
    const errors = results.flatMap((each) => (each.status === 'rejected' ? [each.reason] : []));
    if (errors.length === 1) throw errors[0];
    const texts = errors.map((error) => messageOf(error));
    if (errors.length > 1) throw new AggregateError(errors, texts.join('; '));
  }
}
