import { DamagedPage, defectOf, isError, type Port } from '../../../common/base/index.ts';
import type { Engine } from '../../engine/index.ts';
import type { FromReader, LastAnswer, Submit } from '../messages.ts';

/** The SQL thread or a reader. */
interface Thread<Job> {
  readonly thread: 'sql' | 'reader';
  readonly port: Pick<Port<FromReader, never>, 'post'>;
  readonly engine: Engine;
  readonly isDead: boolean;
  /** Ends all statements, and handles no further message. */
  halt(): void;
  /** Puts a new instance of SQLite in the place of `engine`. */
  startEngine(): void;
  /** Whether all that the running requests may have damaged ends with the instance of SQLite. */
  isDamageContained(): boolean;
  /** Ends the work that has needed an abandoned instance of SQLite. The first of `unwound` has met `error`. */
  endLostWork(unwound: readonly Job[], error: unknown): void;
  /** Returns the last answer to the request at which the thread dies. */
  lastAnswer?(job: Job, error: unknown): LastAnswer;
}

/** Decides what an unexpected exception costs: a thread's instance of SQLite, or the node (M40). */
export class ExceptionHandler<Job extends { readonly submit: Submit }> {
  readonly #thread: Thread<Job>;
  /** The requests through which an exception is passing: the one that has met it, then the suspended ones. */
  readonly unwound: Job[] = [];

  constructor(thread: Thread<Job>) {
    this.#thread = thread;
  }

  /** Call this when the exception has passed through all statements. */
  handle(error: unknown): void {
    if (this.#survives(error)) this.#recover(error);
    else this.die(error);
  }

  /** Runs work inside SQLite's progress hook. Its exception is judged at once, before it looks like one of that statement. */
  inHook(work: () => void): void {
    try {
      work();
    } catch (error) {
      if (!this.#survives(error)) this.die(error);
      throw error;
    }
  }

  die(error: unknown): void {
    const cause = this.#causeOf(error);
    // A damaged page is this node's own, so its request may go to another one.
    const job = cause instanceof DamagedPage ? undefined : this.unwound.at(0);
    this.#postFatal(cause, job && this.#thread.lastAnswer?.(job, cause));
  }

  #survives(error: unknown): boolean {
    const thread = this.#thread;
    const isOfSql = this.unwound.length > 0 || thread.engine.crash !== undefined;
    const isOfDisk = this.#causeOf(error) instanceof DamagedPage;
    return isOfSql && !isOfDisk && !thread.isDead && thread.isDamageContained();
  }

  /** An exception that has passed through SQLite may have been followed by others, as its callers cleaned up. */
  #causeOf(error: unknown): unknown {
    return this.#thread.engine.crash?.error ?? error;
  }

  #recover(error: unknown): void {
    const thread = this.#thread;
    const cause = this.#causeOf(error);
    const unwound = this.unwound.splice(0);
    try {
      const defect = defectOf(cause, thread.thread, unwound.at(0)?.submit.database);
      thread.port.post({ kind: 'defect', defect });
      thread.engine.abandon();
      thread.startEngine();
      thread.endLostWork(unwound, cause);
    } catch (next) {
      this.#postFatal(next);
    }
  }

  #postFatal(error: unknown, culprit?: LastAnswer): void {
    if (this.#thread.isDead) return;
    this.#thread.halt();
    const message = isError(error) ? `${error.message}\n${error.stack ?? ''}` : `${error}`;
    this.#thread.port.post({ kind: 'fatal', message, culprit });
  }
}
