import type { SchemaEvent } from '../../client/index.ts';
import { isPromise, messageOf, onAbort, QuorateError } from '../../common/base/index.ts';

/** Maximum number of events buffered for a slow reader of `watch`. */
const BUFFERED_EVENTS_MAX = 1000;
/** Maximum number of different listener errors that are reported to the process. */
const WARNINGS_MAX = 100;

type Listener = (event: SchemaEvent) => unknown;

interface Reader {
  readonly waiting: SchemaEvent[];
  wake: () => void;
}

/**
 * Sends events of the schema to all listeners. If a listener throws or its promise rejects, that is reported as an
 * event of its own, and ends neither the migrations nor the process.
 */
export class EventHub {
  readonly #listeners: readonly Listener[];
  readonly #warn: (error: QuorateError) => void;
  readonly #readers = new Set<Reader>();
  /** Errors already reported, so that a listener that always fails does not flood the output. */
  readonly #warned = new Set<string>();
  #closed = false;

  /** `warn` is called once per distinct error that a listener throws, so that such errors never go unnoticed. */
  constructor(listeners: readonly Listener[], warn: (error: QuorateError) => void) {
    this.#listeners = listeners;
    this.#warn = warn;
  }

  emit(event: SchemaEvent): void {
    for (const reader of this.#readers) {
      if (reader.waiting.length >= BUFFERED_EVENTS_MAX) reader.waiting.shift();
      reader.waiting.push(event);
      reader.wake();
    }
    for (const listener of this.#listeners) {
      try {
        const result = listener(event);
        if (isPromise(result)) result.catch((error) => this.#failed(event, error));
      } catch (error) {
        this.#failed(event, error);
      }
    }
  }

  #failed(event: SchemaEvent, error: unknown): void {
    // Avoid a loop: a listener's failure while it handles another listener failure is not reported.
    if (event.kind === 'hook' && event.hook === 'listener') return;
    const text = `a listener of the schema event "${event.kind}" threw an error: ${messageOf(error)}`;
    const failure = new QuorateError('HOOK_FAILED', text, { cause: error });
    if (!this.#warned.has(text) && this.#warned.size < WARNINGS_MAX) {
      this.#warned.add(text);
      this.#warn(failure);
    }
    this.emit({ kind: 'hook', hook: 'listener', name: '', error: failure });
  }

  /** Yields events from now on. */
  async *watch(signal?: AbortSignal): AsyncGenerator<SchemaEvent, void> {
    const reader: Reader = { waiting: [], wake: () => undefined };
    this.#readers.add(reader);
    const unlisten = onAbort(signal, () => reader.wake());
    try {
      while (!this.#closed && signal?.aborted !== true) {
        const next = reader.waiting.shift();
        if (next === undefined) {
          await new Promise<void>((resolve) => {
            reader.wake = resolve;
          });
        } else yield next;
      }
    } finally {
      unlisten();
      this.#readers.delete(reader);
    }
  }

  /** Ends the loops of all readers of `watch`. */
  close(): void {
    this.#closed = true;
    for (const reader of this.#readers) reader.wake();
  }
}
