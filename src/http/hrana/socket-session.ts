import type { RawData, WebSocket } from 'ws';
import { LIMITS, must, QuorateError, type Timer } from '../../common/base/index.ts';
import { MemoryReservation, type Rights } from '../../common/rights/index.ts';
import type { HttpContext } from '../http-context.ts';
import { BUFFERS_FULL, HttpError } from '../http-error.ts';
import { piecesOf } from '../pieces.ts';
import { type Fields, integerOf, ProtocolError, parseRecord, recordOf } from './fields.ts';
import { failureOf } from './hrana-failure.ts';
import { decodeBatch, decodeRequest } from './hrana-request.ts';
import { type SocketCursor, SocketStream } from './socket-stream.ts';
import { StoredSql } from './stored-sql.ts';
import { type Caller, SqlStream } from './stream.ts';

/** Codes for closing a WebSocket (RFC 6455 §7.4.1). */
const CLOSE = { goingAway: 1001, protocol: 1002, binary: 1003, refused: 1008 } as const;
/** Maximum size of the reason in a close frame (RFC 6455 §5.5). `ws` throws if it is longer. */
const REASON_BYTES = 123;
/** Back-pressure: the server stops reading requests while more than this many characters of responses are unsent. */
const OUTPUT_CHARACTERS = 1024 * 1024;
/**
 * The server stops reading the socket at this many unanswered requests. It is above a client's maximum number of
 * streams: if they wait for the write lock, the request that releases the lock must still be read.
 */
const UNANSWERED_MAX = 2 * LIMITS.streamsPerConnection;
/** Pause between two pings. A client that is silent for two of these counts as gone. */
const PING_MS = 30_000;
/** How long a client whose token was revoked has to confirm the closing, before its connection is cut. */
const REVOKED_MS = 250;

export interface SocketOptions extends Omit<Caller, 'tenant'> {
  readonly context: HttpContext;
  /** Token from the HTTP request that opened the WebSocket. */
  readonly token: string | undefined;
}

/** Hrana over one WebSocket, versions 1 to 3: a client with many streams. */
export class SocketSession {
  readonly #socket: WebSocket;
  readonly #options: SocketOptions;
  readonly #texts = new StoredSql();
  readonly #streams = new Map<number, SocketStream>();
  readonly #cursors = new Map<number, Promise<SocketCursor>>();
  /** Rights of the client's token; undefined until its `hello` message is accepted. */
  #rights: Rights | undefined;
  /** Stops counting the connection against its token's share, and stops watching that token. */
  #leave: (() => void) | undefined;
  /** The check of a token that is under way. Messages that arrive meanwhile wait for it. */
  #checking: Promise<void> | undefined;
  /** True after a refused token. Later messages are ignored. */
  #isRefused = false;
  #unanswered = 0;
  #hasResponded = true;
  #isEnding = false;
  /** Until the client's `hello` message is accepted, the handshake timeout. After that, the timer of the next ping. */
  #timer: Timer;
  /** Resolves when the last message has been sent. */
  #sent: Promise<void> = Promise.resolve();
  #unsent = 0;

  constructor(socket: WebSocket, options: SocketOptions) {
    this.#socket = socket;
    this.#options = options;
    const { clock, limits } = options.context;
    this.#timer = clock.after(limits.handshakeMs, () => socket.terminate());
    socket.on('message', (data, isBinary) => this.#receive(data, isBinary));
    socket.on('pong', () => {
      this.#hasResponded = true;
    });
    socket.on('close', () => this.#ended());
    // Errors need no handling: `ws` closes the connection, with a close code that tells the client the reason.
    socket.on('error', () => undefined);
  }

  /** Closes the socket as soon as all requests are answered. Requests that arrive after that are not run. */
  end(): void {
    this.#isEnding = true;
    if (this.#unanswered > 0) return;
    this.#socket.close(CLOSE.goingAway, 'the node is stopping; unanswered requests were not run');
  }

  #receive(data: RawData, isBinary: boolean): void {
    this.#hasResponded = true;
    if (this.#isRefused || this.#socket.readyState !== this.#socket.OPEN) return;
    if (this.#checking !== undefined) {
      void this.#checking.then(() => this.#receive(data, isBinary));
      return;
    }
    if (isBinary) {
      this.#socket.close(CLOSE.binary, 'binary messages are not supported: send JSON text');
      return;
    }
    try {
      const text = String(data);
      this.#take(parseRecord(text, 'a message'), text.length);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.#socket.close(CLOSE.protocol, closeReason(error.message));
    }
  }

  #take(message: Fields, characters: number): void {
    if (message.type === 'hello') {
      const jwt = message.jwt ?? this.#options.token;
      this.#check(this.#hello(jwt === undefined ? undefined : String(jwt)));
      return;
    }
    if (message.type !== 'request') throw new ProtocolError('unknown message type');
    if (this.#rights === undefined)
      throw new ProtocolError('a request was sent before the hello message');
    const id = integerOf(message.request_id, 'request_id');
    const share = new MemoryReservation(this.#options.context.memory, this.#rights.tenant);
    this.#unanswered++;
    this.#applyBackPressure();
    this.#answer(recordOf(message.request, 'a request'), share, characters)
      .then(
        (response) => `{"type":"response_ok","request_id":${id},"response":${response}}`,
        (error: unknown) =>
          JSON.stringify({ type: 'response_error', request_id: id, error: failureOf(error) }),
      )
      .then((text) => this.#send(text))
      .finally(() => {
        share.release();
        this.#unanswered--;
        this.#applyBackPressure();
        if (this.#isEnding) this.end();
      });
  }

  #check(checking: Promise<void>): void {
    this.#checking = checking.finally(() => {
      this.#checking = undefined;
      this.#applyBackPressure();
    });
    // Pause the socket while the token is checked: clients do not wait for the result, and may send unlimited data.
    this.#socket.pause();
  }

  async #hello(token: string | undefined): Promise<void> {
    const { context, database } = this.#options;
    try {
      const rights = await context.access.authorize(
        token,
        'sql',
        database || context.defaultDatabase,
      );
      if (this.#socket.readyState !== this.#socket.OPEN) return;
      // Open streams keep the rights with which they were opened.
      if (this.#rights !== undefined && this.#rights.readOnly !== rights.readOnly) {
        const message =
          'to switch between a read-only token and one that can write, open a new connection';
        throw new HttpError(403, 'FORBIDDEN', message);
      }
      this.#enter(token, rights);
    } catch (error) {
      const failure = failureOf(error);
      this.#isRefused = true;
      const sent = this.#send(JSON.stringify({ type: 'hello_error', error: failure }));
      void sent.finally(() => this.#socket.close(CLOSE.refused, closeReason(failure.message)));
      return;
    }
    this.#timer.cancel();
    this.#timer = context.clock.after(PING_MS, () => this.#ping());
    void this.#send('{"type":"hello_ok"}');
  }

  /** Assigns the connection to a token, in place of that of an earlier `hello`. Throws TOO_MANY_REQUESTS. */
  #enter(token: string | undefined, rights: Rights): void {
    const { context, client } = this.#options;
    this.#leave?.();
    this.#leave = undefined;
    const { tenant } = rights;
    this.#leave = context.admit({ client, tenant }, token, (reason) => this.#revoke(reason));
    this.#rights = rights;
  }

  #revoke({ message }: HttpError): void {
    this.#socket.close(CLOSE.refused, closeReason(message));
    this.#ended();
    this.#timer = this.#options.context.clock.after(REVOKED_MS, () => this.#socket.terminate());
  }

  #ping(): void {
    if (!this.#hasResponded) {
      this.#socket.terminate();
      return;
    }
    this.#hasResponded = false;
    this.#socket.ping();
    this.#timer = this.#options.context.clock.after(PING_MS, () => this.#ping());
  }

  /** Async, so that every error becomes a rejection, which the caller sends as an error response. */
  async #answer(request: Fields, share: MemoryReservation, characters: number): Promise<string> {
    if (!share.take(characters)) {
      throw new QuorateError('OVERLOADED', BUFFERS_FULL, {
        retryable: true,
        outcome: 'rolled-back',
      });
    }
    switch (request.type) {
      case 'open_stream':
        this.#openStream(integerOf(request.stream_id, 'stream_id'));
        return '{"type":"open_stream"}';
      case 'close_stream':
        await taken(this.#streams, integerOf(request.stream_id, 'stream_id'))?.end();
        return '{"type":"close_stream"}';
      case 'open_cursor':
        await this.#openCursor(request);
        return '{"type":"open_cursor"}';
      case 'fetch_cursor': {
        const count = integerOf(request.max_count, 'max_count');
        return (await this.#cursor(request)).fetch(count, share);
      }
      case 'close_cursor': {
        const cursor = await taken(this.#cursors, integerOf(request.cursor_id, 'cursor_id'));
        await cursor?.close();
        return '{"type":"close_cursor"}';
      }
      default:
        return (
          this.#texts.answer(request) ??
          this.#stream(request).answer(decodeRequest(request, this.#texts), share)
        );
    }
  }

  #openStream(id: number): void {
    if (this.#streams.has(id)) throw new ProtocolError(`the stream ${id} is already open`);
    const { tenant, readOnly } = must(this.#rights);
    const sql = new SqlStream(this.#options.context, { ...this.#options, tenant }, readOnly);
    this.#streams.set(id, new SocketStream(sql));
  }

  #stream(request: Fields): SocketStream {
    const id = integerOf(request.stream_id, 'stream_id');
    const stream = this.#streams.get(id);
    if (stream !== undefined) return stream;
    throw new QuorateError('STREAM_NOT_FOUND', `the stream ${id} is not open on this connection`, {
      outcome: 'rolled-back',
    });
  }

  async #openCursor(request: Fields): Promise<void> {
    const id = integerOf(request.cursor_id, 'cursor_id');
    if (this.#cursors.has(id)) throw new ProtocolError(`the cursor ${id} is already open`);
    const steps = decodeBatch(request.batch, this.#texts);
    const opened = this.#stream(request).openCursor(steps);
    // Store the cursor's promise now, because a fetch may arrive while the cursor is queued behind other requests.
    this.#cursors.set(id, opened);
    await opened;
  }

  #cursor(request: Fields): Promise<SocketCursor> {
    const id = integerOf(request.cursor_id, 'cursor_id');
    const cursor = this.#cursors.get(id);
    if (cursor !== undefined) return cursor;
    throw new QuorateError('CURSOR_NOT_FOUND', `the cursor ${id} is not open on this connection`);
  }

  /** Sends a message after all earlier ones. */
  #send(text: string): Promise<void> {
    this.#unsent += text.length;
    this.#sent = this.#sent.then(async () => {
      const pieces = piecesOf(text);
      for (const [number, piece] of pieces.entries()) {
        await this.#sendFrame(piece, number === pieces.length - 1);
      }
      this.#unsent -= text.length;
    });
    return this.#sent;
  }

  /** Sends a frame, and ends the connection if the client does not read it. */
  #sendFrame(piece: string | Uint8Array, fin: boolean): Promise<void> {
    const { clock, limits } = this.#options.context;
    return new Promise((resolve) => {
      const stalled = clock.after(limits.messageMs, () => this.#socket.terminate());
      this.#socket.send(piece, { binary: false, fin }, () => {
        stalled.cancel();
        resolve();
      });
    });
  }

  /** Stops reading while there are too many unanswered requests, or too many answers that the client has not read. */
  #applyBackPressure(): void {
    const isFull = this.#unanswered >= UNANSWERED_MAX || this.#unsent > OUTPUT_CHARACTERS;
    if (isFull && !this.#socket.isPaused) this.#socket.pause();
    else if (!isFull && this.#socket.isPaused) this.#socket.resume();
  }

  #ended(): void {
    this.#timer.cancel();
    this.#leave?.();
    this.#leave = undefined;
    for (const { sql } of this.#streams.values()) sql.close();
    this.#streams.clear();
  }
}

/** Shortens a message to fit into a close frame, without splitting a character. */
function closeReason(message: string): string {
  const { read } = new TextEncoder().encodeInto(message, new Uint8Array(REASON_BYTES));
  return message.slice(0, read);
}

function taken<T>(entries: Map<number, T>, id: number): T | undefined {
  const entry = entries.get(id);
  entries.delete(id);
  return entry;
}
