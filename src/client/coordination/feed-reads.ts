import { QuorateError } from '../../common/base/index.ts';
import type { Call } from '../call.ts';
import type { ResultSet, Session } from '../types/index.ts';
import { isTransient } from './internal-tables.ts';
import type { CoordinationDatabase } from './lease.ts';

/** Pause in ms before retrying after a node did not answer or was behind. */
const RETRY_MS = 100;

/** A query that listeners repeat after each change. */
export interface FeedQuery {
  readonly sql: string;
  readonly values: Readonly<Record<string, string | number>>;
  /** The query reads a state that is at least as new as this log index. */
  readonly index: number;
}

/** How the listeners of one database handle wait and read. A change wakes them together, so they share their queries. */
export class FeedReads {
  readonly #database: CoordinationDatabase;
  /** The queries that are running, by their SQL, and then by their index and values. */
  readonly #running = new Map<string, Map<string, Promise<ResultSet>>>();

  constructor(database: CoordinationDatabase) {
    this.#database = database;
  }

  /** Waits until the database may have changed after the log index `index`. Returns the index at which to read next. */
  changeAfter(index: number, signal: AbortSignal): Promise<number> {
    const { context, name } = this.#database;
    return this.#within(signal, (call) => context.logWatcher.after(index, name, call));
  }

  /** Returns a session whose reads are at least as new as `index`. They fail if the cluster has never reached it. */
  sessionAt(index: number): Session {
    return this.#database.session(`1.${index.toString(36)}`);
  }

  /** Runs a query until a node answers, once for all who ask the same meanwhile. They must not change the result. */
  shared(query: FeedQuery, signal: AbortSignal): Promise<ResultSet> {
    return this.retry(signal, () => this.#within(signal, (call) => call.race(this.#join(query))));
  }

  #join({ sql, values, index }: FeedQuery): Promise<ResultSet> {
    const running = this.#running.get(sql) ?? new Map<string, Promise<ResultSet>>();
    const key = JSON.stringify([index, values]);
    const result =
      running.get(key) ??
      this.sessionAt(index)
        .execute(sql, values, { integers: 'auto' })
        .finally(() => running.delete(key));
    this.#running.set(sql, running.set(key, result));
    return result;
  }

  /** Repeats a read until a node answers. */
  async retry<T>(signal: AbortSignal | undefined, read: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await read();
      } catch (error) {
        if (!isTransient(error)) throw asNotSupported(error);
      }
      await this.#within(signal, (call) => call.sleep(RETRY_MS));
    }
  }

  #within<T>(signal: AbortSignal | undefined, wait: (call: Call) => Promise<T>): Promise<T> {
    return this.#database.within({ signal, timeoutMs: Number.POSITIVE_INFINITY }, wait);
  }
}

/** A C node sends no code of its own, only SQLite's text that the table or function is missing. */
function asNotSupported(error: unknown): unknown {
  if (!(error instanceof QuorateError) || !error.message.includes('quorate_changes')) return error;
  const text =
    'the node does not support change notifications, because it runs C dqlite: replace it with a Quorate node';
  return new QuorateError('NOT_SUPPORTED', text, { cause: error });
}
