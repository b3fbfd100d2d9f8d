import { type Connection, hangUp, type Network, type NodeId } from '../base/index.ts';
import {
  decodeExtensionResponse,
  EXTENSION_RESPONSE,
  type ExtensionRequest,
  type ExtensionResponse,
  encodeExtensionRequest,
  HELLO,
  startProtocol,
  type WireMessage,
} from '../wire/index.ts';

export interface QuestionEvents {
  /** The connection is open, and Hello is on its way. */
  connected?(): void;
  /** The node `id` has answered Hello. */
  greeted(id: NodeId): void;
  /** Called once, also after `close`, and before the open questions get undefined. */
  ended(): void;
}

/** Receives the answer to a question, which may be a failure; undefined = the connection has ended. */
type Answered = (response: ExtensionResponse | undefined) => void;

/** One connection for small questions to a node, which answers them in order. It is never opened again. */
export class QuestionConnection {
  readonly #events: QuestionEvents;
  readonly #closing = new AbortController();
  #connection: Connection | undefined;
  /** What is sent as soon as the connection is open. */
  readonly #unsent = [encodeExtensionRequest(HELLO)];
  #request = 0;
  readonly #pending: { readonly request: number; readonly answered: Answered }[] = [];

  constructor(
    network: Pick<Network, 'dial'>,
    address: string,
    dialMs: number,
    events: QuestionEvents,
  ) {
    this.#events = events;
    network.dial(address, dialMs, this.#closing.signal).then(
      (connection) => this.#start(connection),
      () => this.close(),
    );
  }

  /** Sends the question that `build` makes for a request number. The connection must not have ended. */
  ask(build: (request: number) => ExtensionRequest, answered: Answered): void {
    const request = ++this.#request;
    const question = encodeExtensionRequest(build(request));
    this.#pending.push({ request, answered });
    if (this.#connection === undefined) this.#unsent.push(question);
    else this.#connection.write(question);
  }

  close(): void {
    if (this.#closing.signal.aborted) return;
    this.#closing.abort();
    this.#connection?.destroy();
    this.#events.ended();
    for (const { answered } of this.#pending.splice(0)) answered(undefined);
  }

  #start(connection: Connection): void {
    if (this.#closing.signal.aborted) {
      hangUp(connection);
      return;
    }
    this.#connection = connection;
    this.#events.connected?.();
    const read = (message: WireMessage): void => this.#read(message);
    startProtocol(connection, this.#unsent.splice(0), read, () => this.close());
  }

  #read({ type, body }: WireMessage): void {
    if (this.#closing.signal.aborted || type === EXTENSION_RESPONSE.leader) return;
    // A C node answers in dqlite's own protocol.
    const response =
      type < EXTENSION_RESPONSE.hello ? undefined : decodeExtensionResponse(type, body);
    if (response?.type === 'hello') this.#events.greeted(response.nodeId);
    else if (response && 'request' in response && response.request === this.#pending.at(0)?.request)
      this.#pending.shift()?.answered(response);
    // Anything but the next answer comes from a node that stops, or that does not know the request.
    else this.close();
  }
}
