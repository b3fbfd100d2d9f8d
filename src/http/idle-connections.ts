import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';

const STOPPING = JSON.stringify({
  code: 'NODE_STOPPED',
  message: 'the node is stopping: use another node',
});
const GOODBYE = [
  'HTTP/1.1 503 Service Unavailable',
  'Connection: close',
  'Content-Type: application/json',
  `Content-Length: ${STOPPING.length}`,
  '',
  STOPPING,
].join('\r\n');

/** Knows which HTTP connections have no request in progress, so that a shutdown can end them safely. */
export class IdleConnections {
  /** The number of unanswered requests of each open connection. */
  readonly #unanswered = new Map<Duplex, number>();

  /** Whether no connection has an unanswered request. */
  get areAllIdle(): boolean {
    return [...this.#unanswered.values()].every((count) => count === 0);
  }

  add(socket: Duplex): void {
    this.#unanswered.set(socket, 0);
    socket.once('close', () => this.forget(socket));
  }

  /** Stops tracking a connection that has closed, or has become a WebSocket. */
  forget(socket: Duplex): void {
    this.#unanswered.delete(socket);
  }

  asked({ socket }: IncomingMessage, response: ServerResponse): void {
    this.#count(socket, 1);
    response.once('close', () => this.#count(socket, -1));
  }

  #count(socket: Duplex, change: 1 | -1): void {
    const count = this.#unanswered.get(socket);
    if (count !== undefined) this.#unanswered.set(socket, count + change);
  }

  /**
   * Ends the idle connections with a 503 that nobody has asked for. A client whose request is already on its way takes
   * that as the answer. If it only saw the connection close, it could not know whether the request was executed.
   */
  dismiss(): void {
    for (const [socket, count] of this.#unanswered) {
      if (count === 0 && socket.writable) socket.end(GOODBYE);
    }
  }
}
