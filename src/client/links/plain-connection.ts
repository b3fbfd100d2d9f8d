import { type Connection, DecodeError, isError } from '../../common/base/index.ts';
import {
  type ClientRequest,
  type ClientResponse,
  decodeClientResponse,
  encodeClientRequest,
  HANDSHAKE,
  MessageReader,
  ROWS_MORE,
  type WireMessage,
} from '../../common/wire/index.ts';
import type { Call } from '../call.ts';
import { NotAnswered } from '../call-errors.ts';
import { ANSWER_BYTES_MAX } from './message-limit.ts';
import { plainFailure } from './plain-failure.ts';

interface Waiting {
  readonly afterQuery: boolean;
  rows(body: Uint8Array): void;
  /** Called with the final answer, or with an error if the connection ends first. */
  end(result: ClientResponse | Error): void;
}

/** A connection that speaks plain dqlite, which allows one request at a time (client-protocol.md). */
export class PlainConnection {
  readonly #connection: Connection;
  readonly #onClose: () => void;
  #waiting: Waiting | undefined;
  #closed: Error | undefined;

  constructor(connection: Connection, onClose: () => void = () => undefined) {
    this.#connection = connection;
    this.#onClose = onClose;
    const reader = new MessageReader(ANSWER_BYTES_MAX);
    connection.start({
      data: (bytes) => {
        if (this.#closed !== undefined) return;
        try {
          reader.push(bytes);
          for (let next = reader.next(); next !== undefined; next = reader.next()) {
            this.#receive(next);
          }
        } catch (error) {
          if (!(error instanceof DecodeError)) throw error;
          this.destroy(error);
        }
      },
      close: (reason) => this.#end(reason ?? new Error('the server closed the connection')),
    });
    connection.write(HANDSHAKE);
  }

  get closed(): boolean {
    return this.#closed !== undefined;
  }

  destroy(reason: Error = new Error('closed')): void {
    this.#end(reason);
    this.#connection.destroy(reason);
  }

  #end(reason: Error): void {
    if (this.#closed !== undefined) return;
    this.#closed = reason;
    this.#waiting?.end(reason);
    this.#onClose();
  }

  #receive({ type, body }: WireMessage): void {
    const waiting = this.#waiting;
    if (waiting === undefined)
      throw new DecodeError('the server sent a response that matches no request');
    const response = decodeClientResponse(type, body, { afterQuery: waiting.afterQuery });
    if (response.type === 'rows') {
      waiting.rows(response.body);
      if (body[body.length - 1] === ROWS_MORE) return;
    }
    waiting.end(response);
  }

  /**
   * Sends a request and waits for its answer. For a query, `onRows` gets the batches. A request cannot be cancelled: if
   * the call ends first, the connection is closed, which ends the statement.
   */
  exchange(
    request: ClientRequest,
    call: Call,
    onRows: (body: Uint8Array) => void = () => undefined,
  ): Promise<ClientResponse> {
    return new Promise((resolve, reject) => {
      call.check();
      if (this.#closed !== undefined) throw new NotAnswered(this.#closed.message, false);
      if (this.#waiting !== undefined)
        throw new Error('another request is already in progress on this connection');
      const message = encodeClientRequest(request);
      const listener = { callEnded: (reason: Error) => this.destroy(reason) };
      call.listeners.add(listener);
      const afterQuery = request.type === 'query' || request.type === 'query-sql';
      const end = (result: ClientResponse | Error): void => {
        this.#waiting = undefined;
        call.listeners.delete(listener);
        if (isError(result)) reject(new NotAnswered(result.message, true, call.ended, result));
        else resolve(result);
      };
      this.#waiting = { afterQuery, rows: onRows, end };
      this.#connection.write(message);
    });
  }

  /** Like `exchange`, but expects an answer of `type`. A Failure answer is converted by `plainFailure` and thrown. */
  async expect<T extends ClientResponse['type']>(
    type: T,
    request: ClientRequest,
    call: Call,
    committing = false,
    onRows?: (body: Uint8Array) => void,
  ): Promise<Extract<ClientResponse, { type: T }>> {
    const response = await this.exchange(request, call, onRows);
    if (response.type === 'failure') {
      throw plainFailure(response.code, response.message, committing);
    }
    if (isType<ClientResponse, T>(response, type)) return response;
    const error = new Error(
      `the server sent an unexpected response of type ${response.type} to a request of type ${request.type}`,
    );
    this.destroy(error);
    throw new NotAnswered(error.message, true);
  }
}

export function isType<R extends { readonly type: string }, T extends R['type']>(
  response: R,
  type: T,
): response is Extract<R, { type: T }> {
  return response.type === type;
}
