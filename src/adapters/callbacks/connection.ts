import { AdapterConnection } from '../connection.ts';
import { type Callback, notify } from './arguments.ts';
import type { StatementHost } from './statement.ts';

/** A connection for calls in the style of the package `sqlite3`, which run in order and report to callbacks. */
export class CallbackConnection extends AdapterConnection implements StatementHost {
  #last: Promise<void> = Promise.resolve();

  /** An error that the task throws becomes an unhandled rejection. */
  enqueue(task: () => Promise<void>): void {
    this.#last = this.#last.then(task).catch((error: unknown) => void Promise.reject(error));
  }

  /** Ignores the error of a call without a callback. */
  report(error: unknown, callback: Callback | undefined, self: object): void {
    notify(callback, self, error);
  }

  /** Waits until all calls have finished, including those that their callbacks have made meanwhile. */
  async settled(): Promise<void> {
    let last: unknown;
    while (last !== this.#last) {
      last = this.#last;
      await last;
    }
  }
}
