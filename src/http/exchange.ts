import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { MemoryReservation, NO_RIGHTS, type Rights } from '../common/rights/index.ts';
import { tokenOf } from './access.ts';
import { readBody } from './body.ts';
import type { HttpContext } from './http-context.ts';
import { HttpError } from './http-error.ts';
import { piecesOf } from './pieces.ts';

export class Exchange {
  readonly request: IncomingMessage;
  /** See `Identity.certificate`. */
  readonly certificate: string | undefined;
  rights: Rights = NO_RIGHTS;
  /** The database that the URL or a header names; '' = the default. */
  database = '';
  /** Memory reserved for this request from the server's limit. It is released when the response has been sent. */
  readonly share: MemoryReservation;
  /** Returns the end of an answer that has begun when its token is revoked. Without it the connection is cut. */
  lastPart: ((reason: HttpError) => string) | undefined;
  #isRevoked = false;
  readonly #response: ServerResponse;
  readonly #socket: Socket;
  readonly #context: HttpContext;

  constructor(
    request: IncomingMessage,
    response: ServerResponse,
    context: HttpContext,
    certificate: string | undefined,
  ) {
    this.request = request;
    this.certificate = certificate;
    // Keep a reference to the socket, because `request.socket` is gone once the request has been aborted.
    this.#socket = request.socket;
    this.#response = response;
    this.#context = context;
    this.share = new MemoryReservation(context.memory);
    response.once('close', () => this.share.release());
  }

  get client(): string {
    return this.#socket.remoteAddress ?? '';
  }

  get tenant(): string {
    return this.rights.tenant;
  }

  get token(): string | undefined {
    return tokenOf(this.request);
  }

  /** True if the client has disconnected, or the server has dropped it. */
  get aborted(): boolean {
    return this.#isRevoked || this.#response.destroyed || this.#socket.destroyed;
  }

  get hasBegun(): boolean {
    return this.#response.headersSent;
  }

  /**
   * Runs `answer` for a request whose token was accepted: within the token's share of the port, and only until the
   * token is revoked. Throws TOO_MANY_REQUESTS.
   */
  async withRights(rights: Rights, answer: () => Promise<void>): Promise<void> {
    this.rights = rights;
    this.share.tenant = rights.tenant;
    const release = this.#context.admit(this, this.token, (reason) => this.#revoke(reason));
    try {
      await answer();
    } catch (error) {
      if (!this.#isRevoked) throw error;
    } finally {
      // A response without a socket is complete, or is queued behind another one and may never be closed.
      if (this.#response.socket === null || this.aborted) release();
      else this.#response.once('close', release);
    }
  }

  /** Whether the client of a public endpoint could also read the metrics, and with the same token all data. */
  async mayMonitor(): Promise<boolean> {
    const { access } = this.#context;
    try {
      await access.authorize(this.token, 'metrics', '');
      access.checkHost(this.request);
      return true;
    } catch {
      return false;
    }
  }

  /** Ends the response, which stops the work for it as a disconnect does. */
  #revoke(reason: HttpError): void {
    const response = this.#response;
    const isStalled = response.writableNeedDrain || response.writableEnded;
    if (this.aborted) return;
    if (!this.hasBegun) this.refuse(reason);
    else if (this.lastPart === undefined || isStalled) this.destroy();
    else response.end(this.lastPart(reason));
    this.#isRevoked = true;
  }

  /** Calls `run` if the client disconnects before it has its answer. The returned function stops watching. */
  whenAborted(run: () => void): () => void {
    if (this.aborted) run();
    else this.#response.once('close', run);
    return () => this.#response.off('close', run);
  }

  /** Calls `run` with a signal that is aborted when the client disconnects or `run` ends. */
  async whileWaiting<T>(run: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const abort = new AbortController();
    const stopWatching = this.whenAborted(() => abort.abort());
    try {
      return await run(abort.signal);
    } finally {
      stopWatching();
      abort.abort();
    }
  }

  body(): Promise<string> {
    return readBody(this.request, this.#context.limits, this.#context.clock, this.share);
  }

  answer(status: number, type: string, text: string): void {
    this.send(status, { 'content-type': type }, text);
  }

  json(value: object): void {
    this.answer(200, 'application/json', JSON.stringify(value));
  }

  /** Sends a complete response with the given status, headers (`own`) and content. */
  send(status: number, own: Readonly<Record<string, string>>, content: string | Uint8Array): void {
    if (this.aborted) return;
    const length = Buffer.byteLength(content);
    // The connection closes after the answer to a refused request, instead of waiting for the rest of its body.
    const connection = this.request.complete ? {} : { connection: 'close' };
    const all = { ...HEADERS, ...own, 'content-length': length, ...connection };
    this.#response.writeHead(status, all);
    void this.#finish(content);
  }

  /** Sends the content in pieces and ends the response. Runs synchronously if there is only one piece. */
  async #finish(content: string | Uint8Array): Promise<void> {
    const pieces = piecesOf(content);
    for (const piece of pieces.slice(0, -1)) {
      await this.#writePiece(piece);
      if (this.aborted) return;
    }
    this.#response.end(pieces.at(-1));
    this.#watch();
  }

  refuse({ status, code, message }: HttpError): void {
    // Repeat the message in `error`, where libSQL's Go clients and those older than the Hrana protocol expect it.
    const text = JSON.stringify({ message, code, error: message });
    const challenge = this.token === undefined ? CHALLENGE : `${CHALLENGE}, error="invalid_token"`;
    const own = status === 401 ? { 'www-authenticate': challenge } : undefined;
    this.send(status, { 'content-type': 'application/json', ...own }, text);
  }

  /** Starts an answer of unknown length. `own` are further headers. */
  begin(type: string, own: Readonly<Record<string, string>> = {}): void {
    this.#response.writeHead(200, { ...HEADERS, ...own, 'content-type': type });
  }

  /** Writes a part of the answer. Waits while the client has not read the earlier ones. */
  async write(text: string): Promise<void> {
    for (const piece of piecesOf(text)) {
      if (this.aborted) throw new HttpError(499, 'ABORTED', 'the client has disconnected');
      await this.#writePiece(piece);
    }
  }

  async #writePiece(piece: string | Uint8Array): Promise<void> {
    if (this.#response.write(piece)) return;
    const stopWatching = this.#watch();
    await new Promise<void>((resolve) => {
      const go = (): void => {
        this.#response.off('drain', go).off('close', go);
        resolve();
      };
      this.#response.on('drain', go).on('close', go);
    });
    stopWatching();
  }

  end(): void {
    this.#response.end();
    this.#watch();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  /** Disconnects a client that reads nothing for `messageMs`. The returned function stops watching. */
  #watch(): () => void {
    const { clock, limits } = this.#context;
    const socket = this.#socket;
    let written = socket.bytesWritten - socket.writableLength;
    const checkProgress = (): void => {
      const now = socket.bytesWritten - socket.writableLength;
      if (now === written) socket.destroy();
      else timer = clock.after(limits.messageMs, checkProgress);
      written = now;
    };
    let timer = clock.after(limits.messageMs, checkProgress);
    const stop = (): void => {
      timer.cancel();
      this.#response.off('close', stop);
    };
    this.#response.on('close', stop);
    return stop;
  }
}

/** Tells the client of a 401 how to authenticate (RFC 6750, section 3). */
const CHALLENGE = 'Bearer realm="quorate"';
const HEADERS = { 'cache-control': 'no-store', 'x-content-type-options': 'nosniff' } as const;
