import type { Worker } from 'node:worker_threads';
import { onAbort, QuorateError, type RequestFailure, type Value } from '../../common/base/index.ts';
import { startThread } from '../../host/index.ts';

/** The `workerData` of the thread that runs queries on a file. */
export interface QueryThreadData {
  /** The running statement stops when this cell is not 0. */
  readonly interrupt: Int32Array;
}

export interface FileQuery {
  readonly sql: string;
  readonly args: readonly Value[];
  /** 'auto' = a number where that is exact. */
  readonly integers: 'auto' | 'bigint';
  /** Returns each value as an SQL expression, which also keeps the bytes of a string that is not UTF-8. */
  readonly asLiterals?: boolean | undefined;
}

/** Each request gets one answer. A query ends the one before it, if that has rows left. */
export type QueryRequest =
  | { readonly kind: 'open'; readonly path: string }
  | ({ readonly kind: 'query' } & FileQuery)
  | { readonly kind: 'more' };

export interface RowBatch {
  readonly columns: readonly string[];
  readonly rows: Value[][];
}

export interface QueryAnswer extends RowBatch {
  readonly hasMore: boolean;
  readonly inTransaction: boolean;
  readonly failure?: RequestFailure;
}

/**
 * A read-only connection to a SQLite file of any size, with the SQL dialect of a node. It runs one query at a time, on a
 * thread of its own, so that a signal can stop it.
 */
export class FileReader {
  inTransaction = false;
  readonly #interrupt = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  readonly #thread: Worker;
  #waiting: { resolve(answer: QueryAnswer): void; reject(error: unknown): void } | undefined;
  /** Set once the thread has ended. */
  #end: unknown;

  private constructor() {
    const workerData: QueryThreadData = { interrupt: this.#interrupt };
    this.#thread = startThread('query-thread.js', { workerData });
    const end = (error: unknown): void => {
      this.#end ??= error;
      this.#waiting?.reject(this.#end);
    };
    this.#thread.on('message', (answer: QueryAnswer) => this.#waiting?.resolve(answer));
    this.#thread.on('error', end);
    this.#thread.on('exit', () => end(new QuorateError('CLOSED', 'the database file is closed')));
  }

  /** The file stays open, so it can be read after it is deleted. Throws FILE_FAILED, NOT_A_DATABASE. */
  static async open(path: string): Promise<FileReader> {
    const reader = new FileReader();
    try {
      await reader.#ask({ kind: 'open', path });
      return reader;
    } catch (error) {
      await reader.close();
      throw error;
    }
  }

  /** Yields the rows of one statement, in at least one batch. Throws SQLite's errors, and the reason of the signal. */
  async *batches(query: FileQuery, signal: AbortSignal | undefined): AsyncGenerator<RowBatch> {
    Atomics.store(this.#interrupt, 0, 0);
    const unlisten = onAbort(signal, () => Atomics.store(this.#interrupt, 0, 1));
    try {
      for (let request: QueryRequest = { kind: 'query', ...query }; ; request = { kind: 'more' }) {
        signal?.throwIfAborted();
        const answer = await this.#ask(request);
        yield answer;
        if (!answer.hasMore) return;
      }
    } catch (error) {
      throw signal?.aborted ? signal.reason : error;
    } finally {
      unlisten();
    }
  }

  async #ask(request: QueryRequest): Promise<QueryAnswer> {
    if (this.#end !== undefined) throw this.#end;
    const answer = await new Promise<QueryAnswer>((resolve, reject) => {
      this.#waiting = { resolve, reject };
      this.#thread.postMessage(request);
    });
    const { failure, inTransaction } = answer;
    this.inTransaction = inTransaction;
    if (failure !== undefined) throw new QuorateError(failure.code, failure.message, failure);
    return answer;
  }

  async close(): Promise<void> {
    await this.#thread.terminate();
  }
}
