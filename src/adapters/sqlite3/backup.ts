import { QuorateError } from '../../common/base/index.ts';
import { type Callback, notify } from '../callbacks/arguments.ts';
import type { Sqlite3Connection } from './sqlite3-connection.ts';
import type { Sqlite3Backup } from './sqlite3-types.ts';

/** The class `Backup` of the package `sqlite3`. The first step copies all pages, however few it asks for. */
export class Backup implements Sqlite3Backup {
  completed = false;
  failed = false;
  /** Numbers of pages; -1 until they are known. */
  remaining = -1;
  pageCount = -1;
  readonly #connection: Sqlite3Connection;
  readonly #file: string;
  #steps = 0;

  constructor(connection: Sqlite3Connection, file: string, callback: Callback | undefined) {
    this.#connection = connection;
    this.#file = file;
    connection.queue.enqueue(async () => notify(callback, this, null));
  }

  get idle(): boolean {
    return this.#steps === 0;
  }

  step(_pages: number, callback?: Callback): this {
    this.#steps++;
    this.#connection.queue.enqueue(async () => {
      try {
        if (this.completed || this.failed)
          throw new QuorateError('SQLITE_MISUSE', 'Backup is already finished');
        this.pageCount = await this.#connection.copyTo(this.#file);
        this.remaining = 0;
        this.completed = true;
        this.#steps--;
        notify(callback, this, null, true);
      } catch (error) {
        this.failed = !this.completed;
        this.#steps--;
        this.#connection.report(error, callback, this);
      }
    });
    return this;
  }

  /** Waits for the steps before it. As in the package, a backup that is not complete by then has failed. */
  finish(callback?: Callback): this {
    this.#connection.queue.enqueue(async () => {
      this.failed = !this.completed;
      notify(callback, this, null);
    });
    return this;
  }
}
