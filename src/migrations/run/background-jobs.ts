import type { SchemaEvent, SchemaHook } from '../../client/index.ts';
import { messageOf, QuorateError } from '../../common/base/index.ts';
import type { Instance } from './reconciliation.ts';

/** The event that reports the end of a hook or task. If that failed, the error is added to the event. */
export type JobEvent = Extract<SchemaEvent, { readonly kind: 'hook' | 'task' }>;

/** Runs an instance's migration hooks and tasks in the background. Each can be retried until it has succeeded once. */
export class BackgroundJobs {
  /** State of each background function, by key: running, done, or the error of its last attempt. */
  readonly #states = new Map<string, 'running' | 'done' | QuorateError>();
  readonly #instance: Instance;

  constructor(instance: Instance) {
    this.#instance = instance;
  }

  isDone(key: string): boolean {
    return this.#states.get(key) === 'done';
  }

  /** Marks a hook or task as already done, so that `start` does not run it. */
  markDone(key: string): void {
    this.#states.set(key, 'done');
  }

  /**
   * Runs a hook or task unless it is running or has succeeded, and emits `event` on success and on each new error. With
   * `isAwaited`, a migration may be waiting for it, so its success wakes the migration loop.
   */
  async start(key: string, run: SchemaHook, event: JobEvent, isAwaited: boolean): Promise<void> {
    const before = this.#states.get(key);
    const { signal } = this.#instance.closing;
    if (before === 'running' || before === 'done' || signal.aborted) return;
    this.#states.set(key, 'running');
    try {
      await run({ signal });
      this.#states.set(key, 'done');
      this.#instance.onEvent(event);
      if (isAwaited) this.#instance.poke();
    } catch (thrown) {
      const error = asFailure(key, thrown);
      this.#states.set(key, error);
      if (error.message !== before?.message) this.#instance.onEvent({ ...event, error });
    }
  }
}

function asFailure(key: string, error: unknown): QuorateError {
  if (error instanceof QuorateError) return error;
  const message = messageOf(error);
  return new QuorateError('HOOK_FAILED', `${key}: ${message}; the hook or task will be retried`, {
    cause: error,
  });
}
