import { randomBytes } from 'node:crypto';
import { setNewest, type Timer } from '../../common/base/index.ts';
import type { Exchange } from '../exchange.ts';
import type { HttpContext } from '../http-context.ts';
import { HttpError } from '../http-error.ts';
import { type Fields, textOf } from './fields.ts';
import type { HttpCursor } from './http-cursor.ts';
import { StoredSql } from './stored-sql.ts';
import { SqlStream } from './stream.ts';

/**
 * A Hrana stream (a client's SQL connection) is closed after this long without a request, and its transaction is rolled
 * back. The limit `transactionIdleMs` may end the transaction earlier.
 */
const IDLE_MS = 10_000;
const BATON_BYTES = 24;
/** Number of expired streams to remember, so that a returning client gets a new stream or a clear error. */
const ENDED_MAX = 16 * 1024;

export function newBaton(): string {
  return randomBytes(BATON_BYTES).toString('base64url');
}

/** Handles a POST request of the Hrana protocol. `body` is the request's parsed JSON object. */
export type HranaHandler = (
  exchange: Exchange,
  body: Fields,
  streams: HttpStreams,
) => Promise<void>;

export interface HttpStream {
  readonly database: string;
  readonly texts: StoredSql;
  readonly sql: SqlStream;
  /** The cursor of its latest request, which may still be running. */
  cursor?: HttpCursor | undefined;
}

interface ParkedStream {
  readonly stream: HttpStream;
  /** Removes the stream from the idle ones, and leaves it open. */
  unpark(): void;
}

/**
 * Open streams of HTTP clients, keyed by batons (unguessable one-time ids). Each request uses up its baton, and the
 * answer contains a new one.
 */
export class HttpStreams {
  readonly context: HttpContext;
  readonly #parked = new Map<string, ParkedStream>();
  /**
   * Batons (one-time ids) of expired streams, oldest first. The value is the stream's database if a new stream can
   * replace it unnoticed, and undefined if it had state such as an open transaction.
   */
  readonly #expired = new Map<string, string | undefined>();

  constructor(context: HttpContext) {
    this.context = context;
  }

  /**
   * Runs `work` on the stream that the request's baton (one-time id) names, or on a new stream if it has none. `work`
   * returns the next baton, or null to close the stream, as a disconnect does. Throws HttpError and TOO_MANY_STREAMS.
   */
  async use(
    exchange: Exchange,
    { baton = null }: Fields,
    work: (stream: HttpStream) => Promise<string | null>,
  ): Promise<void> {
    const stream =
      baton === null ? this.#open(exchange, false) : this.#take(textOf(baton, 'baton'), exchange);
    const stopWatching = exchange.whenAborted(() => stream.sql.close());
    let next: string | null = null;
    try {
      if (stream.cursor !== undefined) await stream.cursor.hurry();
      stream.cursor = undefined;
      next = await work(stream);
    } finally {
      stopWatching();
      if (next === null || exchange.aborted) stream.sql.close();
      else this.#park(stream, next, exchange.token);
    }
  }

  #open(exchange: Exchange, isResumed: boolean): HttpStream {
    const sql = new SqlStream(this.context, exchange, exchange.rights.readOnly, isResumed);
    return { database: exchange.database, texts: new StoredSql(), sql };
  }

  #take(baton: string, exchange: Exchange): HttpStream {
    const { database, rights } = exchange;
    if (this.#expired.get(baton) === database) {
      const stream = this.#open(exchange, true);
      this.#expired.delete(baton);
      return stream;
    }
    if (this.#expired.has(baton)) {
      const message = `the stream has expired after ${IDLE_MS} ms without a request, and any open transaction was rolled back; open a new stream`;
      throw new HttpError(400, 'STREAM_EXPIRED', message);
    }
    const { stream, unpark } = this.#parked.get(baton) ?? {};
    if (stream?.database !== database || stream.sql.readOnly !== rights.readOnly) {
      const message =
        'the baton (stream id) in this request is unknown: it was already used, or another node issued it. Behind a load balancer, start each node with the URL at which clients can reach it directly (--http-url), or connect with ws:// or wss://';
      throw new HttpError(400, 'BATON', message);
    }
    unpark?.();
    if (!stream.sql.isLost) return stream;
    stream.sql.close();
    if (isReplaceable(stream)) return this.#open(exchange, true);
    const message = 'the stream was closed, because the leader has changed: open a new stream';
    throw new HttpError(409, 'CONNECTION_LOST', message);
  }

  /**
   * Stores an idle stream until the client's next request presents `baton` (a one-time id), the stream expires, or
   * `token` is revoked.
   */
  #park(stream: HttpStream, baton: string, token: string | undefined): void {
    const unpark = (): void => {
      this.#parked.delete(baton);
      timer?.cancel();
      stopWatching();
    };
    const expire = (): void => {
      unpark();
      const database = isReplaceable(stream) ? stream.database : undefined;
      setNewest(this.#expired, baton, database, ENDED_MAX);
      stream.sql.close();
    };
    let timer: Timer | undefined;
    const startTimer = (): void => {
      if (this.#parked.has(baton)) timer = this.context.clock.after(IDLE_MS, expire);
    };
    const stopWatching = this.context.whenRevoked(token, expire);
    this.#parked.set(baton, { stream, unpark });
    if (stream.cursor === undefined) startTimer();
    else stream.cursor.whenLeft(startTimer);
  }

  closeAll(): void {
    for (const { stream, unpark } of this.#parked.values()) {
      unpark();
      stream.sql.close();
    }
  }
}

function isReplaceable({ sql, texts, cursor }: HttpStream): boolean {
  return sql.isReplaceable && texts.isEmpty && cursor?.isRunning !== true;
}
