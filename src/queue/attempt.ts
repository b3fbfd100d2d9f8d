import {
  type DatabaseHandle,
  type Fence,
  invalidArgument,
  type QueueJob,
  runFenced,
} from '../client/index.ts';
import {
  isError,
  QuorateError,
  refuseUnknownOptions,
  shortened,
  shownValue,
  type Timer,
} from '../common/base/index.ts';
import { type ClaimedJob, type Failure, heldRow, markStatement } from './claims.ts';
import type { WorkSettings } from './options.ts';
import { executeIn } from './transactions.ts';

const ERROR_CHARACTERS = 4_000;
const RETRY_MS_MAX = 3_600_000;
/** Spreads the retries of jobs that have failed together. */
const JITTER = 0.2;

/** 'abandoned': the worker has stopped waiting for the handler, and the job is not to blame. */
export type Outcome = 'completed' | 'abandoned' | Failure;

/** One run of a job's handler, with its time limit and its fence. It ends once, although the handler may go on after that. */
export class Attempt<T> {
  readonly claimed: ClaimedJob;
  /** To be resolved once the outcome is stored: with true if the job was held until then. */
  readonly stored: PromiseWithResolvers<boolean> = Promise.withResolvers();
  readonly #database: DatabaseHandle;
  readonly #settings: WorkSettings<T>;
  readonly #controller = new AbortController();
  readonly #ended = Promise.withResolvers<Outcome>();
  #timer: Timer | undefined;
  #isHandlerRunning = false;
  /** Only this class changes it. */
  state: 'new' | 'started' | 'ended' = 'new';

  constructor(database: DatabaseHandle, settings: WorkSettings<T>, claimed: ClaimedJob) {
    this.#database = database;
    this.#settings = settings;
    this.claimed = claimed;
  }

  /** Calls the handler, unless the attempt has been abandoned. Never rejects. */
  run(): Promise<Outcome> {
    if (this.state === 'new') void this.#callHandler();
    return this.#ended.promise;
  }

  abandon(reason: QuorateError): void {
    if (this.#end('abandoned')) this.#controller.abort(reason);
  }

  async #callHandler(): Promise<void> {
    const { id, attempt, json } = this.claimed;
    const { handler, timeoutMs } = this.#settings;
    const controller = this.#controller;
    const job: QueueJob<T> = {
      id,
      attempt,
      data: JSON.parse(json),
      // A signal is costly to create, and most handlers use none.
      get signal() {
        return controller.signal;
      },
      complete: (options) => this.#complete(options),
    };
    const fence: Fence = {
      held: heldRow(this.claimed),
      handle: this.#database,
      isRunning: () => this.#isHandlerRunning,
      wasReleased: this.stored.promise,
      refusal: () => this.#refusal(),
    };
    this.state = 'started';
    this.#isHandlerRunning = true;
    this.#timer = this.#database.context.clock.after(timeoutMs, () => {
      const text = `the job has not ended within its timeout of ${timeoutMs} ms`;
      const error = new QuorateError('TIMEOUT', text);
      this.#fail(error, job);
      controller.abort(error);
    });
    try {
      await runFenced(fence, async () => await handler(job));
      this.#end('completed');
    } catch (error) {
      this.#fail(error, job);
    } finally {
      this.#isHandlerRunning = false;
    }
  }

  /** Only marks the job, so that the handler's later writes still pass its fence. The worker deletes it afterwards (OWNER). */
  async #complete(options: { readonly tx?: object } = {}): Promise<void> {
    refuseUnknownOptions('job.complete()', options, ['tx']);
    const { tx } = options;
    if (tx === undefined) {
      throw invalidArgument(
        'job.complete() needs { tx }. Without a transaction, a job is completed when its handler returns',
      );
    }
    const { rowsAffected } = await executeIn(
      tx,
      this.#database,
      markStatement(this.claimed, 'done'),
    );
    if (rowsAffected === 0) throw this.#refusal();
  }

  #refusal(): QuorateError {
    const text = `this worker no longer holds the job ${this.claimed.id}: it has timed out, or was completed, deleted or given to another worker`;
    const error = new QuorateError('LOCK_LOST', text, { outcome: 'rolled-back' });
    this.#controller.abort(error);
    return error;
  }

  #fail(error: unknown, job: QueueJob<T>): void {
    const { attempts, retryDelayMs } = this.#settings;
    const failures = this.claimed.attempt - this.claimed.crashes;
    const doubled = retryDelayMs * 2 ** Math.min(failures - 1, 32);
    const delayMs = Math.min(doubled, Math.max(retryDelayMs, RETRY_MS_MAX));
    const jitter = 1 + JITTER * this.#database.context.random.float();
    const retryMs = failures < attempts ? Math.ceil(delayMs * jitter) : undefined;
    const text = shortened(errorText(error), ERROR_CHARACTERS).toWellFormed();
    if (this.#end({ error: text, retryMs })) report(this.#database, this.#settings, error, job);
  }

  /** Returns false if the attempt had ended before. */
  #end(outcome: Outcome): boolean {
    if (this.state === 'ended') return false;
    this.state = 'ended';
    this.#timer?.cancel();
    this.#ended.resolve(outcome);
    return true;
  }
}

/** A handler can throw anything, and a library may change an error's message after its stack was taken. */
function errorText(error: unknown): string {
  if (!isError(error)) return typeof error === 'string' ? error : shownValue(error);
  const { message, stack = '' } = error;
  return stack.includes(message) && stack !== '' ? stack : `${message}\n${stack}`;
}

/** Passes the error of a job, or without one of the worker itself, to `onError`, or else warns of it. */
export function report<T>(
  { context }: DatabaseHandle,
  { queue, onError }: WorkSettings<T>,
  error: unknown,
  job?: QueueJob<T>,
): void {
  const warn = (what: string, cause: unknown): void => {
    const text = `${what}: ${isError(cause) ? cause.message : errorText(cause)}`;
    context.warn?.(new QuorateError('JOB_FAILED', text, { cause }));
  };
  if (onError !== undefined) {
    Promise.try(onError, error, job).catch((another: unknown) =>
      warn(`the onError handler of the queue ${queue} threw an error`, another),
    );
  } else if (job === undefined) warn(`the worker of the queue ${queue} cannot work`, error);
  else warn(`attempt ${job.attempt} of the job ${job.id} in the queue ${queue} failed`, error);
}
